import type { CliContext } from '../../../cli/command.ts';
import { omitSecretVariables } from '../../../config/secrets.ts';
import { LedgerholdError } from '../../../core/errors.ts';
import { buildLinks, describeStateConflict, type Part, type StateConflict } from '../../../core/restore/fit.ts';
import { listAffectedParts, type NetworkPlan } from '../../../core/restore/network-plan.ts';
import { getDatabaseNames, type RestorePlan } from '../../../core/restore/plan.ts';
import { computeWaitProgress, type WaitProgress } from '../../../core/restore/waits.ts';
import { findOutsideMembers, type OutsideMembers } from '../../../core/sets/outside-members.ts';
import { type Reading, toKnownReading } from '../../../core/sets/positions.ts';
import type { PostgresSource } from '../../../io/postgres/connection.ts';
import { readRecoveryStatus } from '../../../io/postgres/wal/restored.ts';
import { getProtocol } from '../../../protocols/registry.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { type PreparedNode, prepareNode } from '../../shared/nodes.ts';
import { restoresOn } from '../apply/marks.ts';
import { type ConfiguredPart, configuredParts, lawsOf, readingNow, withSnapshot } from './parts.ts';
import { reachInRds } from './rds.ts';
import { secondsOf } from './tolerance.ts';

/** The state of a network during its restore. */
export interface Checked {
  /** Pairs that would fork. One sentence each. */
  readonly forks: readonly string[];
  /** What could not be read, or is not restored yet. One sentence each. */
  readonly open: readonly string[];
  readonly compared: number;
  /** Members that are not compared. */
  readonly outside: readonly OutsideMembers[];
  /** The readers that were compared with a source that went back, by their ids. */
  readonly readers: readonly string[];
  readonly waits: readonly (NetworkPlan['waits'][number] & { readonly progress: readonly WaitProgress[] })[];
}

export const isOpen = ({ progress }: Checked['waits'][number]): boolean =>
  progress.length === 0 || progress.some(({ isOver }) => !isOver);

/** What counts of a network plan when its databases are compared. */
interface Compared extends Pick<NetworkPlan, 'parts' | 'waits' | 'outside'> {
  /** Default: that of the ledger. */
  readonly toleranceSeconds?: number | undefined;
}

/** Reads all databases of a network plan again, and compares their positions. */
export async function checkNetwork(
  shell: CliContext,
  loaded: LoadedConfig,
  plan: Compared,
  restores: readonly RestorePlan[],
): Promise<Checked> {
  const planned = plan.parts.map((part) => ({ ...part, id: `${part.node}/${part.component}` }));
  const moved = new Set(
    planned.flatMap(({ id, choice }) => (choice.kind === 'set' || choice.kind === 'time' ? [id] : [])),
  );
  const configured = configuredParts(loaded);
  const laws = lawsOf(configured);
  const nodes = new Map<string, PreparedNode>();
  const seen: Seen[] = [];
  // Readers first, because a network that runs goes on meanwhile.
  for (const id of listAffectedParts(configured, laws, moved)) {
    const part = configured.find((each) => each.id === id);
    if (part === undefined || isRepaired(plan, part)) continue;
    const restore = restores.find(({ node, components }) => {
      return node === part.node && components.some(({ component }) => component === part.component);
    });
    // The stopped node cannot say which databases it opens, but a plan can.
    const names = restore === undefined ? undefined : getDatabaseNames(restore);
    const prepared = nodes.get(part.node) ?? (await prepareNode(loaded, part.config, names));
    nodes.set(part.node, prepared);
    seen.push(await look(shell, loaded, part, { plan, restore, prepared }));
  }
  const parts = seen.flatMap(({ part }) => part ?? []);
  const links = buildLinks(parts, laws);
  const outside = findOutsideMembers(
    parts.map(({ id, role, states }) => ({
      id,
      role,
      readings: [states[0]?.reading],
      backTo: moved.has(id) ? states[0] : undefined,
    })),
    laws,
  ).map((now) =>
    withPlannedTime(
      now,
      plan.outside?.find(({ source }) => source === now.source),
    ),
  );
  const forks = links.flatMap(({ lower, upper, findConflict: trouble }) => {
    const source = seen.find(({ part }) => part === parts[upper]);
    const upTo = outside.find((each) => each.source === source?.part?.id)?.upTo;
    const found = trouble(0, 0) ?? findUndoneEvent(parts[lower], source, upTo);
    return found === undefined
      ? []
      : [`${parts[lower]?.id}: ${describeStateConflict(found, 'lower', parts[upper]?.id ?? '')}`];
  });
  const known = new Set(configured.map(({ id }) => id));
  const unknown = listAffectedParts(
    planned.filter(({ choice }) => choice.kind !== 'repair'),
    laws,
    moved,
  ).filter((id) => !known.has(id));
  const open = [
    ...unknown.map((id) => `${id} is in the plan, but not in the config`),
    ...seen.flatMap((each) => each.open),
  ];
  const readers = links.flatMap(({ lower, upper }) =>
    moved.has(parts[upper]?.id ?? '') ? (parts[lower]?.id ?? []) : [],
  );
  return { forks, open, compared: links.length, outside, readers, waits: seen.flatMap((each) => each.waits) };
}

/** A source that runs again has later events than those that it came back with. */
export const withPlannedTime = (now: OutsideMembers, planned: OutsideMembers | undefined): OutsideMembers =>
  planned !== undefined && Date.parse(planned.upTo) < Date.parse(now.upTo) ? { ...now, upTo: planned.upTo } : now;

/** A source that was started too early has passed its readers, also those whose newest event its restore has undone. */
function findUndoneEvent(
  reader: Part | undefined,
  source: Seen | undefined,
  upTo: string | undefined,
): StateConflict | undefined {
  const { part, since } = source ?? {};
  if (since === undefined || upTo === undefined) return undefined;
  const listTimes = (from: Part | undefined) =>
    (toKnownReading(from?.states[0]?.reading)?.counters ?? []).filter(({ unit }) => unit === 'microseconds');
  const passed = listTimes(part).filter(({ value }) => Number(value) / 1000 > since);
  const hasUndone = listTimes(reader).some(({ scope, value }) => {
    const at = Math.floor(Number(value) / 1000);
    return passed.some((each) => each.scope === scope) && at > Date.parse(upTo) && at < since;
  });
  return hasUndone ? { kind: 'undone' } : undefined;
}

/** What one database says. */
interface Seen extends Pick<Checked, 'open' | 'waits'> {
  readonly part?: Part;
  /** See `Place`. Undefined if it is not restored. */
  readonly since?: number | undefined;
}

interface Planned {
  readonly plan: Compared;
  /** Undefined if the part stays as it is. */
  readonly restore: RestorePlan | undefined;
  readonly prepared: PreparedNode;
}

async function look(
  shell: CliContext,
  loaded: LoadedConfig,
  configured: ConfiguredPart,
  { plan, restore, prepared }: Planned,
): Promise<Seen> {
  const { id, component } = configured;
  const environment = omitSecretVariables(shell.env, loaded.config);
  const own = prepared.databases.get(component);
  try {
    const reached = own === undefined ? await reachInRds(loaded, configured, restore) : { source: own };
    if (typeof reached === 'string') return { open: [reached], waits: [] };
    const { source } = reached;
    const to = restore === undefined ? timeOfServer(plan, configured) : undefined;
    const server = to === undefined ? undefined : await readRecoveryStatus(source, to, environment);
    const since =
      server?.since ??
      (restore &&
        ('createdAt' in reached
          ? reached.createdAt?.getTime()
          : await inPlaceSince(restore, configured, source, environment)));
    const reading = await withSnapshot(source, environment, (ask) => readingNow(configured, prepared, ask));
    return {
      part: partOf(configured, reading, shell.clock.now()),
      since,
      open: [
        ...(restore !== undefined && since === undefined ? [`${id} is not restored from ${restore.set} yet`] : []),
        ...(server?.why === undefined ? [] : [`${id} ${server.why}`]),
        ...(reading.status === 'unknown' ? [`${id}: ${reading.reason}`] : []),
      ],
      waits: since === undefined ? [] : await readWaits(plan, configured, { source, environment, since }),
    };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return { open: [`${id}: ${error.message}`], waits: [] };
  }
}

/** When the component comes back as a whole server, by its archived log: the time that it goes back to. */
function timeOfServer({ parts }: Compared, { node, component }: ConfiguredPart): string | undefined {
  const choice = parts.find((part) => part.node === node && part.component === component)?.choice;
  return choice?.kind === 'time' && choice.set === undefined ? choice.at : undefined;
}

const isRepaired = ({ parts }: Compared, part: ConfiguredPart): boolean =>
  parts.some(({ node, component, choice }) => {
    return node === part.node && component === part.component && choice.kind === 'repair';
  });

const partOf = ({ id, node, role, reads }: ConfiguredPart, reading: Reading, now: Date): Part => ({
  id,
  node,
  role,
  reads,
  states: [{ choice: { kind: 'stay' }, at: now.getTime(), reading }],
});

interface Place {
  readonly source: PostgresSource;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** When the restored database was put in place, or made in RDS. Milliseconds since 1970. */
  readonly since: number;
}

async function inPlaceSince(
  { set, createdAt, components }: RestorePlan,
  { component }: ConfiguredPart,
  source: PostgresSource,
  environment: Place['environment'],
): Promise<number | undefined> {
  const artifact = components.find((each) => each.component === component)?.artifact.sha256;
  const done = (await restoresOn(source, { environment })).filter((each) => {
    return each.set === set && each.artifact === artifact && Date.parse(each.at) >= Date.parse(createdAt);
  });
  return done.length === 0 ? undefined : Math.max(...done.map(({ at }) => Date.parse(at)));
}

/** How far a component's waits are. The old component had stopped before `since`. */
export async function readWaits(
  plan: Pick<Compared, 'waits' | 'toleranceSeconds'>,
  part: ConfiguredPart,
  { source, environment, since }: Place,
): Promise<Checked['waits'][number][]> {
  const known = getProtocol(part.config.protocol).restore.waits ?? [];
  const found: Checked['waits'][number][] = [];
  for (const wait of plan.waits.filter(({ node, component }) => node === part.node && component === part.component)) {
    const meant = known.find(({ id }) => id === wait.id);
    if (meant === undefined) continue;
    const { queries, reached } = meant;
    const needed = { stoppedBy: since, seconds: secondsOf(meant, plan.toleranceSeconds) };
    const facts = await withSnapshot(source, environment, (ask) => ask(queries));
    found.push({ ...wait, progress: computeWaitProgress(reached(facts), needed) });
  }
  return found;
}
