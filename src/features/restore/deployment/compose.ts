import { readFileSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { parse } from 'yaml';
import * as z from 'zod';
import { toFailFinding } from '#core/checks/results.ts';
import { tryOrUndefined } from '#core/errors.ts';
import type { ComposeProject } from '#core/restore/compose-call.ts';
import { deletesVolumes, formatCompose, isProjectKnown, listStoppedServices } from '#core/restore/compose-call.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { checkCommands } from './commands.ts';
import type { Asker, LiveDeployment, Obstacle, Service } from './deployment.ts';
import { askShell, parseAnswer, requireOutput } from './deployment.ts';

const Container = z.object({
  Service: z.string(),
  State: z.string(),
  ExitCode: z.number().optional(),
  Health: z.string().optional(),
});
const STATES: Readonly<Record<string, Service['state']>> = {
  running: 'up',
  exited: 'down',
  created: 'down',
  dead: 'down',
};
const ACCESS = 'Run this on the node’s machine, as a user who may use Docker, or with sudo.';

/** `variables`: what Compose needs to start only PostgreSQL. Undefined for a node without databases. */
export function openCompose(
  ctx: Asker,
  node: ComposeProject,
  variables: Readonly<Record<string, string>> | undefined,
): LiveDeployment {
  const { dir, start, stop, postgresService } = node;
  const ask = async (args: string, remedy: string) =>
    requireOutput(await askShell(ctx, formatCompose(node, args, variables), dir), 'Docker Compose', remedy);
  const listDefined = async (): Promise<string[]> =>
    (await ask('config --services', 'Correct that, or name the node’s compose files as `files`.')).match(/\S+/g) ?? [];
  const listContainers = async () => {
    const output = await ask('ps --all --format json', ACCESS);
    // Older versions print an array, newer ones a line for each container.
    const lines = output.startsWith('[') ? [output] : output.split('\n').filter(Boolean);
    return parseAnswer('Docker Compose', () => z.array(Container).parse(lines.flatMap((line) => JSON.parse(line))));
  };
  // Otherwise only the node's own scripts ever call Compose.
  const isCalled = variables !== undefined || isProjectKnown(node);
  return {
    listObstacles: async () => {
      const found = [...(await checkCommands(ctx, dir, { start, stop })), ...checkRequiredOptions(node)];
      if (deletesVolumes(node))
        found.push(
          toFailFinding(
            'STOP_DELETES_VOLUMES',
            '`stop` deletes the volumes, with the old data',
            'Remove its --volumes or -v.',
          ),
        );
      if (found.length > 0 || !isCalled) return found;
      const defined = await listDefined();
      const hasContainer = (await listContainers()).some(({ Service }) => Service === postgresService);
      if (variables === undefined) return [];
      if (defined.length === 0 || defined.includes(postgresService)) return checkSameVolume(ctx, node, hasContainer);
      const remedy = `Set \`postgresService\` to one of ${defined.join(', ')}.`;
      return [toFailFinding('SERVICE_MISSING', `the compose files have no service ${postgresService}`, remedy)];
    },
    listServices: async () => {
      const named = listStoppedServices(node);
      if (named === undefined || !isCalled) return [];
      const own = named.length > 0 ? named : await listDefined();
      return (
        (await listContainers())
          .filter(({ Service }) => own.includes(Service) && Service !== postgresService)
          // A service that only prepares the others has ended well.
          .filter(({ State, ExitCode }) => named.length > 0 || State !== 'exited' || ExitCode !== 0)
          .map(({ Service, State, Health }) => ({
            name: `the service ${Service}`,
            state: STATES[State] ?? 'changing',
            isHealthy: Health ? Health === 'healthy' : undefined,
          }))
      );
    },
  };
}

const tryReadText = (path: string): string | undefined => tryOrUndefined(() => readFileSync(path, 'utf8'));

/** The text of the script in `dir` that a command calls, if any. */
export function readCalledScript(dir: string, command: string): string | undefined {
  const name = /^(?:(?:sudo|env|-\w+|\w+=\S*)\s+)*(?:(?:ba)?sh\s+(?:\.\/)?|\.\/)([\w.-]+)(?:\s|$)/.exec(command)?.[1];
  return name === undefined ? undefined : tryReadText(resolve(dir, name));
}

/** Splice's `start.sh` remembers nothing. Its usage line has the options that its version needs outside of brackets. */
function checkRequiredOptions({ start, scripts }: ComposeProject): Obstacle[] {
  const usage = /Usage: \$0 (.*)/.exec(scripts?.start ?? '')?.[1]?.replaceAll(/\[.*?\]/g, '') ?? '';
  const has = (letter: string) => new RegExp(String.raw`\s-[a-zA-Z]*${letter}`).test(start);
  // With a local super validator, -l, there is no sponsor.
  const missing = (usage.match(/-\w <.*?>/g) ?? []).filter(([, letter = '']) => !has(letter === 's' ? '[sl]' : letter));
  if (missing.length === 0) return [];
  const text = `\`start\` lacks options that its script needs: ${missing.join(' ')}`;
  const remedy = 'Write `start` of the `deployment` as you start the node by hand.';
  // A variable may hold them.
  return [{ problem: 'START_OPTIONS_MISSING', level: start.includes('$') ? 'warn' : 'fail', text, remedy }];
}

const LABEL = 'com.docker.compose';
const DEFAULT_FILE = /^(?:docker-)?compose(?:\.override)?\.ya?ml$/;

/** Compares our call of Compose with the labels of PostgreSQL's container, which say how it was made. */
async function checkSameVolume(ctx: Asker, node: ComposeProject, hasContainer: boolean): Promise<Obstacle[]> {
  const { dir, postgresService } = node;
  const call = formatCompose(node, '');
  const filters = [`project.working_dir=${dir}`, `service=${postgresService}`].map(
    (each) => `--filter ${quoteShellArg(`label=${LABEL}.${each}`)}`,
  );
  const format = `{{.Label "${LABEL}.project"}} {{.Label "${LABEL}.project.config_files"}}`;
  const docker = /\bsudo\s/.test(call) ? 'sudo -n docker' : 'docker';
  const { output } = await askShell(ctx, `${docker} ps --all ${filters.join(' ')} --format '${format}'`);
  const made = [...output.matchAll(/^(\S+) (.+)$/gm)];
  const [, project, list] = made[0] ?? [];
  // Several projects may share the folder.
  if (list === undefined || (made.length > 1 && hasContainer) || (node.project ?? project) !== project) return [];
  const named = [call, ctx.childEnv['COMPOSE_FILE'], tryReadText(resolve(dir, '.env'))].join(' ').split(/[\s/:='"]/);
  const isOurs = (name: string) =>
    named.includes(name) || (DEFAULT_FILE.test(name) && !named.includes('-f') && !named.includes('--file'));
  const files = list.split(',');
  const others = files.filter((file) => !isOurs(basename(file)) && canMoveData(resolve(dir, file), postgresService));
  if (hasContainer && others.length === 0) return [];
  return [
    toFailFinding(
      'COMPOSE_FILES_DIFFER',
      `${postgresService} runs with ${others.join(', ') || `the project name ${project}`}, which a recovery would leave out, so it could restore into another volume`,
      `Add \`project: ${project}, files: [${files.join(', ')}]\` to \`deployment.compose\`.`,
    ),
  ];
}

/** Splice's PostgreSQL creates a database for each such variable. The file of its Wallet Gateway adds two. */
function onlyCreatesDatabases(environment: object | undefined = {}): boolean {
  const variables: unknown[] = Array.isArray(environment) ? environment : Object.keys(environment);
  return variables.every((variable) => String(variable).startsWith('CREATE_DATABASE_'));
}

function canMoveData(file: string, service: string): boolean {
  try {
    const { services, volumes } = parse(readFileSync(file, 'utf8'), { logLevel: 'silent' });
    const { environment, ...settings } = services?.[service] ?? {};
    if (!onlyCreatesDatabases(environment)) return true;

    const keys = Object.keys(settings).filter((key) => !['ports', 'networks', 'restart'].includes(key));
    return keys.length > 0 || Object.values(volumes ?? {}).some((each) => Object.keys(each ?? {}).length > 0);
  } catch {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a file that cannot be read counts as an override
    return true;
  }
}
