import { toInstant } from '#core/names.ts';
import { assessFailover, type FailoverAssessment, sortSourcesFirst } from '#core/replication/failover.ts';
import type { FailoverPlan } from '#core/replication/failover-plan.ts';
import { addTransitiveReaders } from '#core/restore/network-plan.ts';
import type { Command } from '#core/restore/plan.ts';
import type { Statement } from '#core/restore/takeover.ts';
import { quoteShellArg, quoteShellPath } from '#core/text/shell-quote.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import type { Context } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { type OrdererProblem, selectHangs } from '../shared/orderer-problems.ts';
import { writePlan } from '../shared/plan-file.ts';
import {
  type ConfiguredPart,
  listAffectedDatabases,
  listConfiguredDatabasesWithInvariants,
  listInvariants,
  resolvePartIds,
} from '../survey/parts.ts';
import { findOrderingProblems } from '../survey/starting-databases.ts';
import { findMembersOutsideFailover, listManualStepsForLostCommits, listPostRollbackWaits } from './follow-ups.ts';
import {
  hasStandby,
  NAME_STANDBY,
  planStandbyMoves,
  type StandbyMove,
  type SurvivingComponent,
  tryReadSurvivorPosition,
} from './successors.ts';

export interface FailoverRequest {
  /** Nodes, or databases as `node/component`. Default: all that have a standby. */
  readonly lost?: readonly string[] | undefined;
  /** The new file for the plan. */
  readonly out?: string | undefined;
  /** The operator's confirmation that unreachable old servers are off. */
  readonly statement?: Statement | undefined;
  /** Plans the failover even if a sequencer could not start afterwards. */
  readonly ignoreOrderer?: boolean | undefined;
}

export interface FailoverResult {
  /** Only `planned` allows all standbys to be promoted. */
  readonly status: 'planned' | 'would-fork' | 'cannot-start' | 'not-compared';
  readonly plan: FailoverPlan;
  readonly assessment: FailoverAssessment;
  /** The sequencers that would not deliver blocks at once after the failover. */
  readonly orderers: readonly OrdererProblem[];
  /** The plan's file. Null if the failover must not happen, or not yet. */
  readonly file: string | null;
  /**
   * If some components have read more than their source would have after the failover: the file of a plan that
   * promotes only the other standbys. Else null.
   */
  readonly partial: string | null;
  /** The command to run after the promotions. */
  readonly check: string | undefined;
  /** The command that plans a restore of the components that would be ahead of their source, or could not start. */
  readonly repair: string | undefined;
}

/** Plans the move of lost databases to their standbys. Promotes nothing. */
export async function planFailover(ctx: Context, request: FailoverRequest): Promise<FailoverResult> {
  const parts = listConfiguredDatabasesWithInvariants(ctx);
  const lost = selectLostParts(parts, request.lost);
  const invariants = listInvariants(parts);
  const { moved, survivors, assessment, orderers } = await assessStandbys(ctx, lost, request.statement);
  const readers = [...new Set(assessment.forks.map(({ reader }) => reader))];
  const ordered = sortSourcesFirst(moved, invariants);
  const fitting = ordered.filter(({ id }) => !readers.includes(id));
  const promoted = lost.filter(({ id }) => !readers.includes(id));
  const plan: FailoverPlan = {
    format: 'ledgerhold/failover-plan/1',
    createdAt: toInstant(ctx.clock.now()),
    network: ctx.config.network,
    moves: ordered.map(toPlannedMove),
    promote: buildPromotionCommands(fitting),
    start: fitting.map(({ id, to }) => ({ run: `# start ${id}`, why: `its database is now ${to}` })),
    outside: findMembersOutsideFailover(
      [...moved, ...survivors],
      promoted.map(({ id }) => id),
      invariants,
    ),
    waits: listPostRollbackWaits(promoted),
    after: moved.filter(({ id }) => !readers.includes(id)).flatMap(listManualStepsForLostCommits),
  };
  const hangs = request.ignoreOrderer === true ? [] : selectHangs(orderers);
  const status = classifyFailover(assessment, hangs);
  const toRestore = status === 'cannot-start' ? listPartsToRestore(parts, lost, hangs) : readers;
  const repair = toRestore.length === 0 ? undefined : ctx.formatCommand(['restore', 'plan', '--lost', ...toRestore]);
  const file = status === 'planned' ? await writeFailoverPlan(ctx, request, plan) : null;
  // Even if some components are ahead of their source, the other standbys can be promoted. They get a plan of their
  // own, so that the events lost by their promotion are recorded.
  const moves = plan.moves.filter(({ id }) => !readers.includes(id));
  const isPartial = assessment.open.length === 0 && status === 'would-fork' && moves.length > 0;
  const partial = isPartial ? await writeFailoverPlan(ctx, request, { ...plan, moves, ahead: readers }) : null;
  const toCheck = file ?? partial;
  const check = toCheck === null ? undefined : ctx.formatCommand(['restore', 'check', quoteShellPath(toCheck)]);
  return { status, plan, assessment, orderers, file, partial, check, repair };
}

/** A sequencer that cannot start comes first: restoring only its readers would not help. */
function classifyFailover(
  { forks, open }: FailoverAssessment,
  hangs: readonly OrdererProblem[],
): FailoverResult['status'] {
  if (hangs.length > 0) return 'cannot-start';
  if (forks.length > 0) return 'would-fork';
  return open.length > 0 ? 'not-compared' : 'planned';
}

/** The sequencers that cannot start, and the lost databases that read from them. The plan adds surviving readers. */
function listPartsToRestore(
  parts: readonly ConfiguredPart[],
  lost: readonly ConfiguredPart[],
  hangs: readonly OrdererProblem[],
): string[] {
  const sequencers = new Set(hangs.map(({ sequencer }) => sequencer));
  const affected = addTransitiveReaders(parts, listInvariants(parts), sequencers);
  return [...new Set([...sequencers, ...lost.map(({ id }) => id).filter((id) => affected.has(id))])];
}

interface AssessedStandbys extends Pick<FailoverResult, 'assessment' | 'orderers'> {
  readonly moved: StandbyMove[];
  readonly survivors: SurvivingComponent[];
}

/** Compares the standbys of `lost` with each other and with the survivors. Rejects with `OldServerActive`. */
export async function assessStandbys(
  ctx: Context,
  lost: readonly ConfiguredPart[],
  statement: Statement | undefined,
): Promise<AssessedStandbys> {
  const parts = listConfiguredDatabasesWithInvariants(ctx);
  const invariants = listInvariants(parts);
  const moved = await planStandbyMoves(ctx, lost, statement);
  // Read readers before their sources, because surviving components may still advance.
  const lostIds = new Set(lost.map(({ id }) => id));
  const others = listAffectedDatabases(parts, lostIds).filter(({ id }) => !lostIds.has(id));
  const survivors: SurvivingComponent[] = [];
  for (const part of others) survivors.push(await tryReadSurvivorPosition(ctx, part));
  const { open, ...compared } = assessFailover([...moved, ...survivors], invariants);
  const remedies = new Map(survivors.map(({ id, remedy }) => [id, remedy]));
  const assessment = {
    ...compared,
    open: open.map((each) => ({ ...each, remedy: remedies.get(each.id) ?? each.remedy })),
  };

  // The rows of a standby that still replays its log are not those that a node would find. An orderer that is far ahead
  // of its sequencer is restored from a backup.
  const isReplaying = moved.some(({ standby }) => standby.unreplayed > 0n);
  const staying = [...moved, ...survivors].filter(({ id }) => !assessment.forks.some(({ reader }) => reader === id));
  const orderers = isReplaying
    ? []
    : await findOrderingProblems(
        ctx,
        staying.flatMap(({ starting }) => starting ?? []),
      );
  return { moved, survivors, assessment, orderers };
}

function toPlannedMove({ id, from, to, gone, reading, standby }: StandbyMove): FailoverPlan['moves'][number] {
  const { hasUntil, isPrimary } = standby;
  if (hasUntil === undefined) return { id, from, to, gone, reading };
  // Record the position only before the promotion: a promoted standby may have accepted new writes since.
  const position = reading.status === 'known' && !isPrimary ? reading.counters : undefined;
  const has = { to: toInstant(new Date(hasUntil)), ...(position && { position }) };
  return { id, from, to, gone, reading, has };
}

async function writeFailoverPlan(ctx: Context, { out }: FailoverRequest, plan: FailoverPlan): Promise<string> {
  const file = out ?? `failover-${plan.network}-${plan.createdAt.replaceAll(/[-:]|\.\d+/g, '')}.json`;
  await writePlan(ctx.resolvePath(file), plan);
  return file;
}

function selectLostParts(parts: readonly ConfiguredPart[], names: readonly string[] | undefined): ConfiguredPart[] {
  const named = names && resolvePartIds(parts, names);
  const lost = parts.filter((part) => named?.has(part.id) ?? hasStandby(part));
  if (lost.length > 0) return lost;
  throw new UsageError('the config names no standby', NAME_STANDBY);
}

/** Lists one promotion for each server, and the settings that must change afterwards. */
function buildPromotionCommands(moved: readonly StandbyMove[]): Command[] {
  const servers = [...Map.groupBy(moved, ({ standby }) => standby.server).values()];
  return servers.flatMap((databases): Command[] => {
    const [first] = databases;
    if (first === undefined || first.standby.isPrimary) return [];
    const ids = databases.map(({ id }) => id).join(', ');
    const promote = {
      run: formatPsqlCommand(first, 'SELECT pg_promote()'),
      why: `promote the standby of ${ids}, as a superuser`,
    };
    if (first.standby.waitsFor === '') return [promote];
    const alone = formatPsqlCommand(
      first,
      `ALTER SYSTEM SET synchronous_standby_names = ''`,
      'SELECT pg_reload_conf()',
    );
    return [promote, { run: alone, why: `until it has a standby of its own, or every commit of ${ids} waits` }];
  });
}

/** Formats a `psql` command without the password, which `psql` prompts for. */
function formatPsqlCommand({ source, superuser }: StandbyMove, ...commands: readonly string[]): string {
  const { host, port, database, via } = parseConnection(source);
  const argv = [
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
  return [...argv, ...commands.flatMap((command) => ['-c', command])].map(quoteShellArg).join(' ');
}
