import { defineError, type LedgerholdError, tryRead } from '#core/errors.ts';
import type { NodeName } from '#core/names.ts';
import { type DatabasePlan } from '#core/restore/database-plan.ts';
import { listPlannedChoices } from '#core/restore/fitting-sets.ts';
import {
  COMPARED_COUNTERS,
  COMPARED_IDENTITY,
  COMPARED_POSITION,
  RESTORED_AT,
  RESTORED_BLOCKS,
  RESTORED_STATE_UNREAD,
  UNCOMPARED_COUNT,
} from '#core/restore/notes/databases.ts';
import { byHand, cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { isDatabaseGone } from '#io/postgres/failures.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { DatabaseUnseen } from '../../shared/logins/database-access.ts';
import { type DatabaseOrFailoverPlan } from '../contracts/ledger.ts';
import type { RunCondition, RunState, Step, StepSource } from '../contracts/recovery.ts';
import { findSetOf, listLedgers, openRestoredDatabases, type RecoveredNode } from '../deployment/node.ts';
import { comparePositionsAfterFailover } from '../failover/check.ts';
import { pickAccessBeyondPlan } from '../shared/commands.ts';
import { START_AGAIN } from '../shared/conditions.ts';
import { isOverruled } from '../shared/confirmations.ts';
import { ConditionFailed } from '../shared/run-errors.ts';
import { isUnread, readUnlessVaultLost } from '../shared/unread.ts';
import { describeStepsForOutsideMembers, OUTSIDE_MEMBERS_TITLE } from '../shared/wording.ts';
import { compareNetworkPositions, type NetworkComparison } from '../survey/compare-positions.ts';
import { assertNoLoggedLoss, type LoggedState, listLoggedLosses, readLoggedDatabase } from '../survey/fallen-log.ts';
import { findConflictsWithUnrestoredDatabases } from '../survey/other-nodes.ts';
import { type ConfiguredPart, listConfiguredDatabasesWithInvariants } from '../survey/parts.ts';
import { checkPlan, listComparedParts, omitManualComponents } from './check-restore.ts';
import { hasPositions, type Position, readPositions } from './moving.ts';

export const RecoveryWouldFork = defineError('RecoveryWouldFork', 'violation', (forks: readonly string[]) => [
  `the network would fork: ${forks.join('; ')}`,
  'Start no node. Run `ledgerhold restore run --abandon`, and then `ledgerhold restore run --lost NODE`, which also takes back what is ahead.',
]);

/** The precondition of every start: no database is ahead of what it reads from. */
export function buildCompareSteps(
  { ctx }: StepSource,
  plan: DatabaseOrFailoverPlan,
  file: string,
  nodes: readonly RecoveredNode[],
  comparePositions = async (run: RunState): Promise<Pick<NetworkComparison, 'forks' | 'open' | 'orderers'>> =>
    (await checkPlan(run.ctx, plan)).comparison,
): Step[] {
  const planned = 'moves' in plan ? undefined : plan.check;
  const command =
    planned ?? ctx.formatCommand(['restore', 'check', quoteShellPath(file)], pickAccessBeyondPlan(ctx.access));
  const compare: Step = {
    id: 'compare',
    title: 'Compare all positions',
    directions: [{ run: command, why: 'start no node unless it says No fork found' }],
    alwaysActs: true,
    requires: [],
    action: async (run) => {
      const { forks, open, orderers = [] } = await comparePositions(run);
      if (forks.length > 0) throw new RecoveryWouldFork(forks);
      for (const message of open) run.ctx.report({ type: 'warning', message });
      // A condition of the start refuses a sequencer that cannot start.
      for (const { kind, text } of orderers)
        if (kind !== 'cannot-start') run.ctx.report({ type: 'warning', message: text });
      run.notes.set(UNCOMPARED_COUNT, open.length);
      run.notes.set(RESTORED_AT, run.ctx.clock.now());
      forgetRestoredState(run);
      // If this fails, the conditions of the start read it again, and wait until they can.
      await noteRestoredState(run, plan, nodes).catch((error: unknown) => {
        if (!isUnread(error) && !isDatabaseGone(error) && !(error instanceof DatabaseUnseen)) throw error;
      });
    },
    check: async ({ notes }) =>
      notes.get(UNCOMPARED_COUNT) === 0
        ? DONE
        : cannotTell('not every database was compared. One that is ahead of what it reads from forks the network'),
  };
  const outside = describeStepsForOutsideMembers(plan.outside).map((why) => byHand('first', why));
  const members: Step = {
    id: 'outside-members',
    title: OUTSIDE_MEMBERS_TITLE,
    action: 'person',
    directions: outside,
    // A node's plan file lists this among the directions for the start.
    ...('node' in plan && plan.node !== undefined && { phase: 'start' }),
  };
  return [
    ...(nodes.some((node) => node.config !== undefined && hasPositions(node)) ? [compare] : []),
    ...(outside.length > 0 ? [members] : []),
  ];
}

function forgetRestoredState({ notes }: RunState): void {
  notes.set(RESTORED_STATE_UNREAD, true);
  for (const id of notes.listSubjects(COMPARED_POSITION)) {
    notes.delete(COMPARED_POSITION, id);
    notes.delete(COMPARED_IDENTITY, id);
    notes.delete(COMPARED_COUNTERS, id);
  }
  for (const id of notes.listSubjects(RESTORED_BLOCKS)) notes.delete(RESTORED_BLOCKS, id);
}

/** Checks the identities, and notes where each database is before its start. Reads all that it can before it rejects. */
async function noteRestoredState(
  run: RunState,
  plan: DatabaseOrFailoverPlan,
  nodes: readonly RecoveredNode[],
): Promise<void> {
  const failures: LedgerholdError[] = [];
  for (const node of nodes) {
    const read = await tryRead(async () => {
      if (!('moves' in plan)) await assertLogsReachBackups(run, plan, node);
      return readPositions(run.ctx, node);
    });
    if (read.failure instanceof ConditionFailed) throw read.failure;
    if (read.failure !== undefined) {
      failures.push(read.failure);
      continue;
    }

    await assertBackedUpIdentities(run, node, read.value);
    for (const { id, sum, identity, counters } of read.value) {
      run.notes.getOrSet(COMPARED_POSITION, id, sum);
      run.notes.getOrSet(COMPARED_IDENTITY, id, identity);
      run.notes.getOrSet(COMPARED_COUNTERS, id, counters);
    }
  }

  for (const { ordering } of listLedgers(nodes)) failures.push(...((await ordering?.noteRestored(run, nodes)) ?? []));
  const failure = failures.find((each) => isUnread(each) || !(each instanceof DatabaseUnseen)) ?? failures[0];
  if (failure !== undefined) throw failure;
  run.notes.delete(RESTORED_STATE_UNREAD);
}

/** A transaction log also replays the loss of a database, and the identity that the node then made itself. */
async function assertBackedUpIdentities(
  run: RunState,
  node: RecoveredNode,
  positions: readonly Position[],
): Promise<void> {
  const { name } = node;
  const { openVault } = run.ctx;
  const newest = await readUnlessVaultLost(openVault, async () => findNewestManifest(await openVault(), name));
  for (const { component } of node.parts) {
    const found = positions.find(({ id }) => id === `${name}/${component}`)?.identity ?? '';
    const known = [findSetOf(node, component)?.manifest, newest].flatMap(
      (backup) => backup?.facts[`${component}.identity`] ?? [],
    );
    if (found === '' || known.length === 0 || known.includes(found)) continue;
    if (isOverruled(run, `identity-${name}`, found)) continue;

    throw new ConditionFailed(
      {
        title: `${name} has its own identity`,
        remedy: `Run \`ledgerhold restore run --abandon\`, and start again with --at and a time before the node started empty. Only if you want this identity, add --done identity-${name} instead.`,
      },
      `the restored ${component} is ${found}, and its backup ${known[0]}`,
    );
  }
}

/** Each database that comes from a log must have what the last backup before its time has. */
async function assertLogsReachBackups(run: RunState, plan: DatabasePlan, node: RecoveredNode): Promise<void> {
  const databases = openRestoredDatabases(run.ctx, node);
  const readPart = async (part: ConfiguredPart) => {
    const database = databases.find(({ component }) => component === part.component);
    return database && readLoggedDatabase(part, database.readPositions).catch(ignoreUnseen);
  };

  const choices = listPlannedChoices(plan);
  const states: LoggedState[] = [];
  for (const part of listConfiguredDatabasesWithInvariants(run.ctx)) {
    const choice = choices.get(part.id);
    if (part.node !== node.name || choice?.kind !== 'time') continue;

    const found = await readPart(part);
    if (found !== undefined) states.push({ part, at: Date.parse(choice.at), found });
  }
  assertNoLoggedLoss(run, await listLoggedLosses(run, states, readPart), 'after-replay');
}

/** A person answers at the comparison for a database in RDS that this runner cannot reach. */
function ignoreUnseen(error: unknown): undefined {
  if (!(error instanceof DatabaseUnseen) || isUnread(error)) throw error;
}

/** What the comparison has shown, read again: each database is the node's own, and none is ahead of its source. */
export function listPositionConditions(plan: DatabaseOrFailoverPlan, nodes: readonly RecoveredNode[]): RunCondition[] {
  const compared = nodes.filter((node) => node.prepared !== undefined && hasPositions(node));
  const own = compared.map(
    (node): RunCondition => ({
      id: `identity-${node.name}`,
      title: `${node.name} has its restored ledger and its own identity`,
      read: (run) => checkOwnLedger(run, plan, node, nodes),
      remedy: START_AGAIN,
    }),
  );
  const fit: RunCondition = {
    id: 'positions',
    title: 'no database is ahead of what it reads from',
    read: (run) => checkFit(run, plan, nodes),
    remedy: START_AGAIN,
    answeredBy: 'compare',
  };
  const ordering = compared.flatMap((node) => node.ledger.ordering?.listConditions(node) ?? []);
  return compared.length === 0 ? [] : [...own, fit, ...ordering];
}

async function checkOwnLedger(
  run: RunState,
  plan: DatabaseOrFailoverPlan,
  node: RecoveredNode,
  all: readonly RecoveredNode[],
): Promise<StepCheck> {
  const { ctx, notes } = run;
  // A person has answered at the comparison for a database in RDS that this runner cannot reach.
  if (notes.has(RESTORED_STATE_UNREAD)) {
    await noteRestoredState(run, plan, all).catch((error: unknown) => {
      const isAnswered = error instanceof DatabaseUnseen && !isUnread(error) && notes.get(UNCOMPARED_COUNT) !== 0;
      if (!isAnswered) throw error;
    });
  }

  const ids = node.parts
    .map(({ component }) => `${node.name}/${component}`)
    .filter((id) => notes.has(COMPARED_POSITION, id));
  if (ids.length === 0) return DONE;
  const positions = await readPositions(ctx, node);
  for (const id of ids) {
    const now = positions.find((each) => each.id === id);
    if (now === undefined && !openRestoredDatabases(ctx, node).some(({ component }) => id.endsWith(`/${component}`)))
      return cannotTell(`${id} cannot be reached`);
    if (now === undefined || now.counters < (notes.get(COMPARED_COUNTERS, id) ?? 0))
      return notDone(`${id} has lost its position`);
    if (now.identity !== (notes.get(COMPARED_IDENTITY, id) ?? now.identity))
      return notDone(`${id} is now ${now.identity}`);
  }
  return DONE;
}

async function checkFit(
  run: RunState,
  plan: DatabaseOrFailoverPlan,
  nodes: readonly RecoveredNode[],
): Promise<StepCheck> {
  if ('moves' in plan) return judgeFit(await comparePositionsAfterFailover(run.ctx, plan));

  const restores = nodes.flatMap(({ sets }) => sets.map((set) => omitManualComponents(set.plan)));
  const names = nodes.map(({ name }) => name);
  const parts = listComparedParts(run.ctx, plan);
  const { forks, open } = await compareNetworkPositions(run.ctx, { parts, waits: [] }, restores);
  return judgeFit({ open, forks: forks.length > 0 ? forks : await listForksOfLaterRestores(run, plan, names) });
}

function judgeFit({ forks, open }: Record<'forks' | 'open', readonly string[]>): StepCheck {
  if (forks.length > 0) throw new RecoveryWouldFork(forks);
  return open.length === 0 ? DONE : cannotTell(open.join('; '));
}

/** A source that has gone back and runs again is soon ahead, so only the vault shows that it has lost events. */
async function listForksOfLaterRestores(
  { ctx }: RunState,
  plan: DatabasePlan,
  names: readonly NodeName[],
): Promise<string[]> {
  const vault = await ctx.openVault();
  const others = new Set(listConfiguredDatabasesWithInvariants(ctx, names).map(({ node }) => node));
  for (const name of names) others.delete(name);
  const entries = (await mapConcurrent([...others], (node) => readRestoreLog(vault, node))).flat();
  if (!entries.some(({ act, at }) => act === 'restored' && Date.parse(at) > Date.parse(plan.createdAt))) return [];
  const planned = listPlannedChoices(plan);
  const trust = { vault, publicKeys: await ctx.readTrustedKeys() };
  const conflicts = await findConflictsWithUnrestoredDatabases({ ...ctx, report: () => {} }, planned, trust);
  // Readers that stay pass a restored source's backup as soon as it runs.
  return conflicts.filter(({ isCertain, isReader }) => isCertain && isReader).map(({ text }) => text);
}
