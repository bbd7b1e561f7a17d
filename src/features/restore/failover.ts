import type { CliContext, CommandResult } from '../../cli/command.ts';
import { failoverText } from '../../cli/render/restore/failover.ts';
import { Instant } from '../../core/names.ts';
import { assessFailover, type FailoverAssessment, sortSourcesFirst } from '../../core/replication/failover.ts';
import type { FailoverPlan } from '../../core/replication/failover-plan.ts';
import { listAffectedParts } from '../../core/restore/network-plan.ts';
import type { Command } from '../../core/restore/plan.ts';
import { quoteShellArg, quoteShellPath } from '../../core/shell-quote.ts';
import { parseConnection } from '../../io/postgres/connection.ts';
import { loadConfig } from '../shared/config.ts';
import { writeNewFile } from '../shared/new-file.ts';
import { ownCommand } from '../shared/own-command.ts';
import { resolveUserPath } from '../shared/paths.ts';
import { UsageError } from '../shared/usage-error.ts';
import { findMembers, listDuties, listWaits } from './plan/failover/duties.ts';
import { type ConfiguredPart, configuredParts, lawsOf, partsNamed } from './plan/parts.ts';
import { type FencedFlags, statementOf } from './plan/statement.ts';
import { hasStandby, type Moved, readMoved, readSurvivor, type Survivor } from './plan/successors.ts';

export type { FailoverPlan };

export interface FailoverFlags extends FencedFlags {
  /** Nodes, or databases as `node/component`. Default: all that have a standby. */
  readonly lost?: readonly string[];
  readonly out?: string;
  /** Options of other restores. */
  readonly node?: string;
  readonly only?: string;
}

/** Plans the move of lost databases to their standbys, and promotes nothing. */
export async function restoreFailover(shell: CliContext, flags: FailoverFlags): Promise<CommandResult> {
  if (flags.node !== undefined || flags.only !== undefined) {
    throw new UsageError('--node and --only do not go with a failover', 'Name nodes or databases with --lost.');
  }
  const loaded = await loadConfig(shell);
  const parts = configuredParts(loaded);
  const lost = lostParts(parts, flags.lost);
  const laws = lawsOf(parts);
  const moved = await readMoved(shell, loaded, lost, statementOf(flags));
  // Readers first, because what survives may go on.
  const others = listAffectedParts(parts, laws, new Set(lost.map(({ id }) => id))).flatMap((id) => {
    return parts.find((part) => part.id === id && !lost.includes(part)) ?? [];
  });
  const survivors: Survivor[] = [];
  for (const part of others) survivors.push(await readSurvivor(shell, loaded, part));
  const { open, ...compared } = assessFailover([...moved, ...survivors], laws);
  const remedies = new Map(survivors.map(({ id, remedy }) => [id, remedy]));
  const judged = { ...compared, open: open.map((each) => ({ ...each, remedy: remedies.get(each.id) ?? each.remedy })) };
  const readers = [...new Set(judged.forks.map(({ reader }) => reader))];
  const ordered = sortSourcesFirst(moved, laws);
  const fitting = ordered.filter(({ id }) => !readers.includes(id));
  const promoted = lost.filter(({ id }) => !readers.includes(id));
  const plan: FailoverPlan = {
    format: 'ledgerhold/failover-plan/1',
    createdAt: Instant.parse(shell.clock.now().toISOString()),
    network: loaded.config.network,
    moves: ordered.map(moveOf),
    promote: promotions(fitting),
    start: fitting.map(({ id, to }) => ({ run: `# start ${id}`, why: `its database is now ${to}` })),
    outside: findMembers(
      [...moved, ...survivors],
      promoted.map(({ id }) => id),
      laws,
    ),
    waits: listWaits(promoted),
    after: promoted.flatMap((part) =>
      moved.filter(({ id }) => id === part.id).flatMap((each) => listDuties(part, each)),
    ),
  };
  const repair = readers.length === 0 ? undefined : ownCommand(shell, ['restore', 'plan', '--lost', ...readers]);
  const end = endOf(judged);
  const file = end.exit === 0 ? await written(shell, flags, plan) : null;
  // What fits can still be promoted, and what that undoes must be recorded too.
  const moves = plan.moves.filter(({ id }) => !readers.includes(id));
  const isPartial = judged.open.length === 0 && readers.length > 0 && moves.length > 0;
  const partial = isPartial ? await written(shell, flags, { ...plan, moves, ahead: readers }) : null;
  const toCheck = file ?? partial;
  const check = toCheck === null ? undefined : ownCommand(shell, ['restore', 'check', quoteShellPath(toCheck)]);
  return {
    ...end,
    data: { file, partial, plan, ...judged, ...(check && { check }) },
    text: failoverText({ plan, judged, file, check, repair }),
  };
}

function moveOf({ id, from, to, gone, reading, standby }: Moved): FailoverPlan['moves'][number] {
  const { hasUntil, isPrimary } = standby;
  if (hasUntil === undefined) return { id, from, to, gone, reading };
  // A primary may have gone on.
  const position = reading.status === 'known' && !isPrimary ? reading.counters : undefined;
  const has = { to: Instant.parse(new Date(hasUntil).toISOString()), ...(position && { position }) };
  return { id, from, to, gone, reading, has };
}

function endOf({ forks, open }: FailoverAssessment): Pick<CommandResult, 'exit' | 'code'> {
  if (forks.length > 0) return { exit: 5, code: 'WOULD_FORK' };
  return open.length > 0 ? { exit: 3, code: 'NOT_COMPARED' } : { exit: 0, code: 'PLANNED' };
}

async function written(shell: CliContext, { out }: FailoverFlags, plan: FailoverPlan): Promise<string> {
  const file = out ?? `failover-${plan.network}-${plan.createdAt.replaceAll(/[-:]|\.\d+/g, '')}.json`;
  await writeNewFile(resolveUserPath(shell.cwd, file), `${JSON.stringify(plan, undefined, 2)}\n`);
  return file;
}

function lostParts(parts: readonly ConfiguredPart[], names: readonly string[] | undefined): ConfiguredPart[] {
  const named = names && partsNamed(parts, names);
  const lost = parts.filter((part) => named?.has(part.id) ?? hasStandby(part));
  if (lost.length > 0) return lost;
  throw new UsageError(
    'the config names no standby',
    'Write its address into the component: replication: { standby: { url: … } }. RDS and Aurora fail over by themselves.',
  );
}

/** One promotion for each server, and what its settings need afterwards. */
function promotions(moved: readonly Moved[]): Command[] {
  const servers = [...Map.groupBy(moved, ({ standby }) => standby.server).values()];
  return servers.flatMap((databases): Command[] => {
    const [first] = databases;
    if (first === undefined || first.standby.isPrimary) return [];
    const ids = databases.map(({ id }) => id).join(', ');
    const promote = {
      run: psql(first, 'SELECT pg_promote()'),
      why: `promote the standby of ${ids}, as a superuser`,
    };
    if (first.standby.waitsFor === '') return [promote];
    const alone = psql(first, `ALTER SYSTEM SET synchronous_standby_names = ''`, 'SELECT pg_reload_conf()');
    return [promote, { run: alone, why: `until it has a standby of its own, or every commit of ${ids} waits` }];
  });
}

/** Without the password, for which `psql` asks. */
function psql({ source, superuser }: Moved, ...commands: readonly string[]): string {
  const { host, port, database, via } = parseConnection(source);
  const words = [
    ...via,
    'psql',
    ...(host === '' ? [] : ['-h', host]),
    '-p',
    String(port),
    '-U',
    superuser,
    '-d',
    database,
  ];
  return [...words, ...commands.flatMap((command) => ['-c', command])].map(quoteShellArg).join(' ');
}
