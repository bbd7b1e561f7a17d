import { toFailFinding, toWarnFinding } from '#core/checks/results.ts';
import { formatSystemctl, type SystemdUnits, toUnitName } from '#core/restore/deployments.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { Asker, LiveDeployment, Obstacle, Service } from './deployment.ts';
import { askShell, requireOutput, toLocalObstacle } from './deployment.ts';

/** A stop is passed on to these units, and a start is not. */
const DEPENDENTS = ['RequiredBy', 'RequisiteOf', 'BoundBy', 'ConsistsOf'] as const;
const PROPERTIES = ['LoadState', 'ActiveState', 'UnitFileState', 'Type', 'RemainAfterExit', ...DEPENDENTS] as const;
type Unit = { readonly name: string } & Partial<Record<(typeof PROPERTIES)[number], string>>;

const STATES: Readonly<Record<string, Service['state']>> = {
  active: 'up',
  reloading: 'up',
  inactive: 'down',
  failed: 'down',
};

async function askSystemd(ctx: Asker, { user }: SystemdUnits, args: string): Promise<string> {
  const answer = await askShell(ctx, `${formatSystemctl({ user })} ${args}`);
  return requireOutput(
    answer,
    'systemd',
    `Run this on the node’s machine${user === true ? ', logged in as its user' : ''}.`,
  );
}

async function readUnits(ctx: Asker, node: SystemdUnits, names: readonly string[]): Promise<Unit[]> {
  const units: Unit[] = [];
  for (const name of names) {
    const output = await askSystemd(ctx, node, `show --property=${PROPERTIES.join()} ${quoteShellArg(name)}`);
    if (output !== '') units.push({ ...Object.fromEntries(output.split('\n').map((line) => line.split('='))), name });
  }
  return units;
}

const listOwnUnits = ({ units, postgres }: SystemdUnits): string[] => units.concat(postgres ?? []);
const isJob = ({ Type, RemainAfterExit }: Unit): boolean => Type === 'oneshot' && RemainAfterExit !== 'yes';

export const openSystemd = (ctx: Asker, node: SystemdUnits): LiveDeployment => ({
  listObstacles: async () => {
    const units = await readUnits(ctx, node, listOwnUnits(node));
    const unusable = units.flatMap(({ name, LoadState = 'loaded' }) =>
      LoadState === 'loaded'
        ? []
        : toFailFinding(
            'UNIT_UNAVAILABLE',
            `the unit ${name} is ${LoadState}`,
            LoadState === 'masked'
              ? `Run \`systemctl unmask ${name}\`.`
              : 'Install it, or correct its name in `deployment`.',
          ),
    );
    if (unusable.length > 0 || units.length === 0) return unusable;
    return [...(await checkRights(ctx, node)), ...(await checkHold(ctx, node))];
  },
  listServices: async () =>
    (await readUnits(ctx, node, node.units))
      .filter((unit) => !isJob(unit))
      .map(({ name, ActiveState = '' }) => ({ name: `the unit ${name}`, state: STATES[ActiveState] ?? 'changing' })),
});

async function checkRights(ctx: Asker, node: SystemdUnits): Promise<Obstacle[]> {
  if (node.user === true || node.sudo === false) return [];
  if (node.sudo === true) {
    for (const command of listOwnUnits(node).flatMap((unit) =>
      ['stop', 'start'].map((verb) => `systemctl ${verb} ${quoteShellArg(unit)}`),
    )) {
      if (!(await askShell(ctx, `sudo -n -l ${command}`)).isOk)
        return [
          toLocalObstacle(`sudo does not let this user run \`${command}\``, 'Allow it in sudoers, with NOPASSWD.'),
        ];
    }
    return [];
  }
  const mayManage = '[ "$(id -u)" = 0 ] || pkcheck --action-id org.freedesktop.systemd1.manage-units --process $$';
  const { output: status } = await askShell(ctx, `${mayManage} > /dev/null; echo $?`);
  if (status === '0') return [];
  const remedy =
    'Run the recovery with sudo. If sudoers or polkit has a rule for these units, set `sudo` of the `deployment` to true or false: see docs/one-machine/set-up.md.';
  // An ordinary user cannot ask polkit about single units. 127: there is no polkit to ask.
  if (status !== '127')
    return [
      toWarnFinding(
        'UNIT_PERMISSION_UNKNOWN',
        'this user may not stop and start units, unless a polkit rule names them',
        remedy,
      ),
    ];
  return [toLocalObstacle('this user may not stop and start units', remedy)];
}

async function checkHold(ctx: Asker, node: SystemdUnits): Promise<Obstacle[]> {
  if (node.holdDir === undefined) return [];
  const dir = quoteShellArg(node.holdDir);
  if (!(await askShell(ctx, `test -d ${dir} && test -w ${dir}`)).isOk)
    return [toLocalObstacle(`this user cannot write to the folder ${node.holdDir}`, 'Create it for this user.')];
  const line = `AssertPathExists=!${node.holdDir}/%n.hold`;
  const found: Obstacle[] = [];
  for (const unit of node.units) {
    if (!(await askSystemd(ctx, node, `cat ${quoteShellArg(unit)}`)).split('\n').includes(line))
      found.push(
        toWarnFinding(
          'UNIT_STARTS_AT_BOOT',
          `a reboot can start ${unit} during a recovery`,
          `Run \`systemctl edit ${unit}\`, and add under [Unit]: ${line}`,
        ),
      );
  }
  return found;
}

/** The other services that stop with the node or its PostgreSQL, if they run now or at boot. Looks past none of `except`. */
export async function listDependentUnits(ctx: Asker, node: SystemdUnits, except: readonly string[]): Promise<string[]> {
  const seen = new Set([...listOwnUnits(node), ...except].map(toUnitName));
  const found: Unit[] = [];
  for (let units = await readUnits(ctx, node, listOwnUnits(node)); units.length > 0;) {
    const names = units.flatMap((unit) => DEPENDENTS.flatMap((key) => unit[key]?.split(' ') ?? []));
    const next = [...new Set(names)].filter((name) => name.endsWith('.service') && !seen.has(name));
    for (const name of next) seen.add(name);
    units = await readUnits(ctx, node, next);
    found.push(...units);
  }
  return found
    .filter((unit) => !isJob(unit) && (unit.ActiveState === 'active' || unit.UnitFileState === 'enabled'))
    .map(({ name }) => name);
}
