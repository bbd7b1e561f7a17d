import { lstat, mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { CliContext, CommandResult } from '../../cli/command.ts';
import { lostPlanText } from '../../cli/render/restore/lost-plan.ts';
import { runbook } from '../../cli/render/restore/runbook.ts';
import { Instant, NetworkName } from '../../core/names.ts';
import { type AcceptableHazard, getUsableDeadline } from '../../core/restore/choose-set.ts';
import type { Decision } from '../../core/restore/choose-states.ts';
import type { State } from '../../core/restore/fit.ts';
import type { PlannedChoices } from '../../core/restore/fitting-sets.ts';
import { expandToSharedServers } from '../../core/restore/logged-servers.ts';
import { includeReaders, listAffectedParts, NetworkPlan } from '../../core/restore/network-plan.ts';
import type { RestorePlan } from '../../core/restore/plan.ts';
import {
  addPointStates,
  describeNewerSets,
  findEarliestRestorePoint,
  groupPointsByServer,
  type Point,
  toPointInTimePlan,
} from '../../core/restore/points.ts';
import { buildAllServerSteps, describeServerDataLoss } from '../../core/restore/server-steps.ts';
import { quoteShellPath } from '../../core/shell-quote.ts';
import type { Vault } from '../../core/vault.ts';
import { sha256 } from '../../io/digest.ts';
import { getProtocol } from '../../protocols/registry.ts';
import { mapConcurrent } from '../../vault/concurrency.ts';
import { NoSuchSet } from '../../vault/manifests.ts';
import { withReadCache } from '../../vault/verify/read-cache.ts';
import { loadVerifiedSet, type VerifySetOptions } from '../../vault/verify/verified-set.ts';
import { type LoadedConfig, loadConfig } from '../shared/config.ts';
import { writeNewFile } from '../shared/new-file.ts';
import { ownCommand } from '../shared/own-command.ts';
import { resolveUserPath } from '../shared/paths.ts';
import { publicKeysMeant } from '../shared/trust.ts';
import { UsageError } from '../shared/usage-error.ts';
import { vaultMeant } from '../shared/vaults.ts';
import { takenAt } from './apply/age.ts';
import { keyMissing } from './plan/choose-set.ts';
import { listWaits } from './plan/failover/duties.ts';
import { foresee, joinForeseen } from './plan/foresee.ts';
import { readOutsideMembers } from './plan/network/members.ts';
import { compareWithVault } from './plan/network/vault-nodes.ts';
import { type ConfiguredPart, configuredParts, lawsOf, partsNamed, type Surveyed, survey } from './plan/parts.ts';
import { commandsFor, planOfSet, type SetPlanFlags } from './plan/plan-of-set.ts';
import { type PointFlags, type Points, pointsMeant, serversIn } from './plan/points.ts';
import { policyOf, setWarnings } from './plan/set-warnings.ts';
import { joinedSteps, type NodeSteps, stepsOfNode } from './plan/steps-around.ts';
import { chooseWholeStates } from './plan/whole-states.ts';
import { writePlan } from './plan-file.ts';

export interface LostPlanFlags extends SetPlanFlags, PointFlags {
  /** Nodes, or databases as `node/component`. */
  readonly lost?: readonly string[];
  readonly withRepairs?: boolean;
  /** The new folder. */
  readonly out?: string;
  readonly accept?: readonly AcceptableHazard[];
}

/** Plans for all nodes of the config after some of their databases were lost, so that nothing is ahead of what it reads. */
export async function restoreLostPlan(shell: CliContext, flags: LostPlanFlags): Promise<CommandResult> {
  refuseOtherOptions(flags);
  const now = shell.clock.now();
  const loaded = await loadConfig(shell);
  const network = NetworkName.parse(loaded.config.network);
  const folder = flags.out ?? `restore-${network}-${now.toISOString().replaceAll(/[-:]|\.\d+/g, '')}`;
  // Before hours of reading.
  if (await isThere(resolveUserPath(shell.cwd, folder))) throw folderRefused(folder, EXISTS);
  const vault = withReadCache(await vaultMeant(shell, flags));
  const publicKeys = await publicKeysMeant(shell, flags);
  if (publicKeys.length === 0 && flags.accept?.includes('unproven') !== true) throw keyMissing();
  const configured = configuredParts(loaded);
  const lost = partsNamed(configured, flags.lost ?? []);
  const prove = { vault, publicKeys, protocolNamed: getProtocol, signal: shell.signal };
  const laws = lawsOf(configured);
  const servers = flags.at === undefined ? new Map<string, string>() : serversIn(configured);
  const moving = expandToSharedServers(lost, servers, (ids) => includeReaders(configured, laws, ids));
  const goingBack = configured.filter(({ id }) => moving.has(id));
  const meant = flags.at === undefined ? undefined : await pointsMeant(shell, loaded, flags, goingBack, laws);
  // A server goes back as a whole, so nothing on it can stay as it is.
  const leaving = new Set([...lost, ...[...moving].filter((id) => servers.has(id))]);
  const options = { ...prove, accept: flags.accept ?? [], now };
  const found = await survey(shell, loaded, configured, leaving, options);
  const repairs = Object.assign({}, ...configured.map(({ config }) => getProtocol(config.protocol).restore.repairs));
  const { fits, decisions } = await chooseWholeStates(shell, found, {
    prove,
    laws,
    repairedFirst: Object.keys(repairs),
    withRepairs: flags.withRepairs === true,
    completed: (parts) => (meant === undefined ? parts : addPointStates(parts, meant.points, meant.at)),
  });
  const surveyed = { ...found, parts: decisions.map(({ part }) => part) };
  const world = { shell, flags, loaded, vault, configured, surveyed, decisions, now, folder, ...(meant && { meant }) };
  const isPlanned = fits || flags.withRepairs === true;
  const restores = isPlanned ? await restoresFor(world, prove) : [];
  const whole = isPlanned ? await serversFor(world) : undefined;
  const nodes = inOrder(world, [
    ...restores.map(({ plan: { node, deployment } }) => ({ node, deployment })),
    ...(whole?.nodes ?? []),
  ]);
  const plan = NetworkPlan.parse({
    format: 'ledgerhold/network-restore-plan/1',
    createdAt: Instant.parse(now.toISOString()),
    vault: vault.url,
    network,
    parts: configured.map(({ id, node, component, role }, index) => {
      const { choice = { kind: 'stay' }, rejected = [] } = decisions[index] ?? {};
      const decided =
        choice.kind === 'repair' ? { ...choice, how: describeRepair(repairs[role], found.acceptable.get(id)) } : choice;
      return { node, component, role, lost: lost.has(id), choice: decided, rejected };
    }),
    restores: restores.map(({ entry }) => entry),
    stop: joinedSteps(nodes, 'stop'),
    foreseen: joinForeseen(restores.map((each) => each.plan)),
    outside: await readOutsideMembers(vault, decisions.map(toPlannedPart), laws),
    ...(whole && { servers: whole.steps }),
    start: joinedSteps(nodes, 'start'),
    check: ownCommand(shell, ['restore', 'check', quoteShellPath(join(folder, PLAN))], flags),
    waits: listWaits(configured.filter((_, index) => ['set', 'time'].includes(decisions[index]?.choice.kind ?? ''))),
    loses: [...new Set([...(whole?.loses ?? []), ...restores.flatMap(({ plan: { loses } }) => loses)])],
    after: [...new Set(restores.flatMap(({ plan: { after } }) => after))],
    cautions: [
      ...cautionsFor(world),
      ...restores.flatMap(({ warnings }) => warnings),
      ...(await compareWithVault(shell, flags, loaded, listChoices(decisions), options)),
    ],
  });
  const isWritten = restores.length > 0 || whole !== undefined;
  if (isWritten) await writeAll(resolveUserPath(shell.cwd, folder), plan, restores);
  const nouns = { folder: isWritten ? folder : null, plan };
  const text = lostPlanText(plan, isWritten ? folder : undefined, now);
  // With --with-repairs, a person knows that some are missing.
  const end =
    fits || isWritten ? ({ exit: 0, code: 'PLANNED' } as const) : ({ exit: 5, code: 'REPAIR_NEEDED' } as const);
  return { ...end, data: nouns, text };
}

/** A set that a person may accept is a better way back than any repair. */
function describeRepair(repair = 'create it again', acceptable: readonly AcceptableHazard[] = []): string {
  if (acceptable.length === 0) return repair;
  return `plan again with \`--accept ${acceptable.join(' ')}\`, if the problems of its sets do not matter here; otherwise ${repair}`;
}

function toPlannedPart({ part, choice }: Decision) {
  const backTo = choice.kind === 'stay' ? undefined : part.states.find((state) => state.choice === choice);
  return { id: part.id, node: part.node, role: part.role, backTo };
}

const listChoices = (decisions: readonly Decision[]): PlannedChoices =>
  new Map(
    decisions.flatMap(({ part, choice }) =>
      choice.kind === 'set' || choice.kind === 'time' ? [[part.id, choice] as const] : [],
    ),
  );

/** The file of the plan for the network, in the folder with those of its nodes. */
const PLAN = 'network.json';

/** Options of other plans, by their names in the flags. */
const OTHERS = ['set', 'to', 'only', 'node', 'client', 'datadir', 'genesis', 'binary'];

export function refuseOtherOptions(flags: object): void {
  const given = Object.entries(flags).find(([name, value]) => OTHERS.includes(name) && value !== undefined);
  if (given === undefined) return;
  throw new UsageError(
    `--${given[0]} does not go with --lost, which chooses the sets of all nodes`,
    'Leave one of them out.',
  );
}

interface World {
  readonly shell: CliContext;
  readonly flags: LostPlanFlags;
  readonly loaded: LoadedConfig;
  readonly vault: Vault;
  readonly configured: readonly ConfiguredPart[];
  readonly surveyed: Surveyed;
  readonly decisions: readonly Decision[];
  readonly now: Date;
  readonly folder: string;
  /** The points in time of a restore by transaction logs. */
  readonly meant?: Points;
}

interface Restore {
  readonly plan: RestorePlan;
  readonly entry: NetworkPlan['restores'][number];
  readonly warnings: NetworkPlan['cautions'];
}

/** One plan for each set of each node, and one for its points in time. Those of sources first. */
async function restoresFor(world: World, prove: VerifySetOptions): Promise<Restore[]> {
  const { shell, flags, loaded, vault, configured, surveyed, decisions, now, folder } = world;
  const chosen = sourcesFirst(configured).flatMap((id) => {
    const choice = decisions.find(({ part }) => part.id === id)?.choice;
    const part = configured.find((each) => each.id === id);
    if (choice === undefined || !('set' in choice) || choice.set === undefined || part === undefined) return [];
    return [{ ...part, set: choice.set, byLog: choice.kind === 'time' }];
  });
  const groups = [...Map.groupBy(chosen, ({ set, byLog }) => `${set} ${byLog}`).values()];
  // The servers of each node may be silent until the connection times out.
  return mapConcurrent(groups, async (parts) => {
    const [{ set, byLog } = { set: '', byLog: false }] = parts;
    const [node = '', seq = ''] = set.split('/');
    const report = surveyed.reports.get(set);
    if (report === undefined) throw new NoSuchSet(set, []);
    const proved = await loadVerifiedSet(report, prove);
    const fitting = parts.map(({ component }) => component);
    const accepted = [...(surveyed.accepted.get(set) ?? [])];
    const { plan: ofSet } = await planOfSet(shell, { ...flags, fitting }, loaded, {
      set: proved,
      accepted,
      vault,
      now,
    });
    const decided = byLog ? toPointInTimePlan(ofSet, pointsOf(parts, world.meant), sha256) : ofSet;
    const to = findEarliestRestorePoint(decided);
    const warnings = await setWarnings(
      shell,
      { ...decided, sealedAt: to ?? decided.sealedAt },
      loaded,
      vault,
      flags.identity,
    );
    const plan = { ...decided, partOf: PLAN, foreseen: await foresee(shell, loaded, decided, proved) };
    const file = `${node}-${seq}${byLog ? '-log' : ''}.json`;
    const { restore } = policyOf(loaded, node).protocolNamed(decided.protocol);
    const until = Instant.parse(getUsableDeadline(to ?? takenAt(proved), restore).toISOString());
    const { apply, approve } = commandsFor(shell, flags, loaded, plan, join(folder, file));
    return {
      plan,
      entry: {
        file,
        node: plan.node,
        set,
        sealedAt: plan.sealedAt,
        ...(to && { to }),
        components: plan.components.map(({ component }) => component),
        usableUntil: until,
        ...(approve !== undefined && { approve }),
        apply,
      },
      warnings: warnings.map((text) => ({ kind: 'set', about: set, text })),
    };
  });
}

const pointsOf = (parts: readonly ConfiguredPart[], meant: Points | undefined): Map<string, Point> =>
  new Map(
    parts.flatMap(({ id, component }) => {
      const point = meant?.points.get(id);
      return point === undefined ? [] : [[component, point] as const];
    }),
  );

/** The ids of all parts, those that others read from first. */
const sourcesFirst = (parts: readonly ConfiguredPart[]): string[] =>
  listAffectedParts(parts, lawsOf(parts), new Set(parts.map(({ id }) => id))).toReversed();

/** The order in which nodes are started. */
function inOrder({ configured }: World, nodes: readonly NodeSteps[]): NodeSteps[] {
  const names = sourcesFirst(configured).map((id) => configured.find((part) => part.id === id)?.node ?? '');
  return nodes.toSorted(
    (a, b) => names.findIndex((name) => name === a.node) - names.findIndex((name) => name === b.node),
  );
}

/** For own servers that come back by their archived logs. */
interface Servers {
  readonly steps: NonNullable<NetworkPlan['servers']>;
  readonly loses: readonly string[];
  /** Nodes that no restore plan is for. */
  readonly nodes: readonly NodeSteps[];
}

async function serversFor({ shell, loaded, vault, configured, decisions, meant }: World): Promise<Servers | undefined> {
  const byLog = new Set(
    decisions.flatMap(({ part, choice }) => (choice.kind === 'time' && choice.set === undefined ? [part.id] : [])),
  );
  if (meant === undefined || byLog.size === 0) return undefined;
  const servers = groupPointsByServer(
    meant.points,
    sourcesFirst(configured).filter((id) => byLog.has(id)),
  );
  const restored = new Set(decisions.flatMap(({ part, choice }) => ('set' in choice ? [part.node] : [])));
  const alone = new Set(
    configured.flatMap(({ id, node, config }) => (byLog.has(id) && !restored.has(node) ? config : [])),
  );
  const nodes: NodeSteps[] = [];
  for (const node of alone) nodes.push(await stepsOfNode(shell, loaded, vault, node));
  return { steps: buildAllServerSteps(servers), loses: servers.map(describeServerDataLoss), nodes };
}

/** What the readings of the chosen sets say about others. */
function cautionsFor({ configured, decisions, surveyed, meant }: World): NetworkPlan['cautions'] {
  const scopesIn = (state: State | undefined) => countersIn(state).flatMap(({ scope }) => scope ?? []);
  const known = decisions.flatMap(({ part }) => scopesIn(part.states.find(({ reading }) => reading !== undefined)));
  const chosen = (kind: Decision['choice']['kind']) => {
    return new Set(decisions.flatMap(({ part, choice }) => (choice.kind === kind ? [part.id] : [])));
  };
  const fromSets = chosen('set');
  const byLog = chosen('time');
  const aboutLogs = [
    ...[...(meant?.unlogged ?? [])]
      .filter(([id]) => fromSets.has(id))
      .map(([id, why]) => [id, `it comes from a set, not from a log: ${why}`] as const),
    ...[...(meant === undefined ? [] : describeNewerSets(surveyed.parts, meant.points))].filter(([id]) =>
      byLog.has(id),
    ),
  ];
  const ofSets = decisions.flatMap(({ part, choice }, index): NetworkPlan['cautions'] => {
    const { config } = configured[index] ?? {};
    if (choice.kind !== 'set' || config === undefined) return [];
    const { outsideReader, upgraded } = getProtocol(config.protocol).restore;
    const state = part.states.find((each) => each.choice === choice);
    const upgrade = upgraded?.(scopesIn(state), known);
    const limits = countersIn(state).filter(
      ({ name }) => part.role === outsideReader?.role && name === outsideReader.counter,
    );
    return [
      ...limits.map(({ name, value }) => ({
        kind: 'reader' as const,
        about: part.id,
        text: `its ${name} is ${value}: ${outsideReader?.text}`,
      })),
      ...(upgrade === undefined ? [] : [{ kind: 'upgrade' as const, about: part.id, text: upgrade }]),
    ];
  });
  return [...aboutLogs.map(([about, text]) => ({ kind: 'set' as const, about, text })), ...ofSets];
}

const countersIn = (state: State | undefined) => (state?.reading?.status === 'known' ? state.reading.counters : []);

const EXISTS = 'exists; it was left as it is';

const folderRefused = (folder: string, why: string, options?: ErrorOptions): UsageError =>
  new UsageError(`the folder ${folder} ${why}`, 'Name another one with --out.', options);

const isThere = (path: string): Promise<boolean> =>
  lstat(path).then(
    () => true,
    () => false,
  );

async function writeAll(folder: string, plan: NetworkPlan, restores: readonly Restore[]): Promise<void> {
  await mkdir(folder, { mode: 0o700 }).catch((cause: NodeJS.ErrnoException) => {
    throw folderRefused(folder, cause.code === 'EEXIST' ? EXISTS : 'cannot be created', { cause });
  });
  try {
    for (const { plan: one, entry } of restores) await writePlan(join(folder, entry.file), one);
    await writeNewFile(join(folder, PLAN), `${JSON.stringify(plan, undefined, 2)}\n`);
    await writeNewFile(join(folder, 'runbook.md'), `${runbook(plan).join('\n')}\n`);
  } catch (error) {
    await rm(folder, { recursive: true });
    throw error;
  }
}
