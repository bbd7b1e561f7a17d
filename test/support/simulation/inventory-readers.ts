/** Asks each reader, and compares its answer with the truth. A reader may always say "not checked" in trouble. */

import type { Report } from '#core/reports/report.ts';
import { holdBackup, releaseHolds } from '#features/prune/hold.ts';
import { pruneBackups } from '#features/prune/prune.ts';
import { buildReport } from '#features/reports/report.ts';
import { type Context, createContext } from '#features/shared/context.ts';
import { readLedgerHistory } from '#features/status/history/ledger.ts';
import { isDataGone, type ListedSet, listVaultSets } from '#features/status/sets/list.ts';
import { describeFailure, hasSucceeded, runCommand } from './commands.ts';
import { type InventorySimulation, LOCK_DAYS, type Made } from './inventory.ts';
import { assertMayExpire, listCountWants, listGood, listHaving, listHistoryWants } from './inventory-wants.ts';
import { DAY, HOUR } from './simulation.ts';
import type { Store } from './store.ts';
import { VersionedStore } from './versioned-store.ts';

export const VOUCHES = 'no reader vouches for what is lost';
export const CONDEMNS = 'no reader condemns what is whole';

type Sim = InventorySimulation;

export async function checkReaders(sim: Sim): Promise<void> {
  const countChanges = () => sim.vault.version + sim.second.version - sim.outside.size;
  const before = countChanges();
  for (const store of sim.stores) {
    await checkList(sim, store);
    await checkHistory(sim, store);
  }
  await checkPrunePreview(sim);
  await checkHoldPreviews(sim);
  await checkReport(sim);
  if (countChanges() !== before) sim.fail('a reader changes nothing', 'a store has changed');
}

/** Undefined if the reader refuses, which it may only in trouble. The second vault is named as with `--vault`. */
async function ask<T>(sim: Sim, reader: string, useCase: (ctx: Context) => Promise<T>, store = sim.vault) {
  const access = store === sim.vault ? {} : { vault: store.url };
  const answer = await runCommand(sim, (ctx) => useCase(createContext(ctx, sim.config, access)));
  sim.count(`${reader}: asked`);
  if (hasSucceeded(answer)) return answer;
  if (!sim.isTroubled) sim.fail(CONDEMNS, `${reader} refuses: ${describeFailure(answer)}`);
  return undefined;
}

const isUntouched = (sim: Sim, store: Store, backup: Made): boolean =>
  !sim.harmed.has(backup) && sim.judge(store, backup) === 'whole';

/** Whether no backup is or was lost for good, so that each reader must say yes. */
const isHealthy = (sim: Sim): boolean => !sim.isTroubled && sim.harmed.size === 0;

async function checkList(sim: Sim, store: Store): Promise<void> {
  const list = await ask(sim, 'list', (ctx) => listVaultSets(ctx, { node: sim.node }), store);
  const sets = new Map(list?.sets.map((set) => [set.id, set]));
  for (const backup of list === undefined ? [] : sim.listOwn()) {
    const said = describeListed(sets.get(backup.id));
    const truth = sim.judgeData(store, backup);
    const message = `list calls ${backup.id} in ${store.url} ${said}, but it is ${truth}`;
    // For data outside the vault, "still stored" speaks only of the reference.
    const vouches = said === 'good' || (said === 'still stored' && sim.variant.kind === 'dumps');
    if (vouches && truth === 'lost') sim.fail(VOUCHES, message);
    if (sim.isExpired(backup) || !isUntouched(sim, store, backup)) continue;
    if (said !== 'good' && (said !== 'not checked' || !mayBeUnchecked(sim, store))) sim.fail(CONDEMNS, message);
  }
}

function describeListed(set: ListedSet | undefined) {
  if (set === undefined) return 'absent';
  if ('fault' in set) return 'damaged';
  if (set.isDamaged === true || isDataGone(set)) return 'damaged';
  if (set.state === 'expired') return set.isStillStored ? 'still stored' : 'expired';
  return set.physical?.length ? 'not checked' : 'good';
}

const mayBeUnchecked = (sim: Sim, store: Store): boolean =>
  sim.failingListing === 'outside' || sim.failingListing === store;

/** The first wanted offset that no good backup of a store has. */
const findHistoryGap = (sim: Sim, store: Store) =>
  listHistoryWants(sim, ((store === sim.second && sim.secondPolicy) || sim.policy).historyDays).find(
    (want) => listGood(sim, store, want).length === 0,
  );

async function checkHistory(sim: Sim, store: Store): Promise<void> {
  const history = await ask(sim, 'history', (ctx) => readLedgerHistory(ctx, { node: sim.node }), store);
  if (history === undefined) return;
  const ranges = history.components.flatMap(({ stretches }) => stretches.flatMap((each) => each.ranges));
  const ends = sim.made.flatMap(({ participant }) => [participant.after, participant.to]);
  for (const offset of ends.filter((each) =>
    ranges.some(({ after, to }) => Number(after) < each && each <= Number(to)),
  ))
    if (listGood(sim, store, { what: '', backups: listHaving(sim, offset), isHistory: true }).length === 0)
      sim.fail(VOUCHES, `history says that ${store.url} has offset ${offset}`);
  // Data outside the vault is deleted with the original, whatever the second vault's policy wants.
  if (sim.policy.historyDays === undefined || (store === sim.second && sim.variant.kind !== 'dumps')) return;
  const gap = findHistoryGap(sim, store);
  if (gap !== undefined) sim.count('history: asked about a gap');
  if (history.status === 'connected' && gap !== undefined)
    sim.fail(VOUCHES, `history calls ${store.url} connected, but it lacks ${gap.what}`);
  if (history.status !== 'connected' && isHealthy(sim) && !hasUnlistedNames(sim))
    sim.fail(CONDEMNS, `history of ${store.url}: ${history.status} ${JSON.stringify(history.notChecked)}`);
}

/** The config names no repository for a former name of the node. */
const hasUnlistedNames = (sim: Sim): boolean =>
  sim.variant.kind === 'pgBackRest backups' && sim.made.some(({ node }) => node !== sim.node);

/** Resolves to what would expire, or to undefined if it refuses. */
export async function checkPrunePreview(sim: Sim, damaged = false): Promise<readonly string[] | undefined> {
  const result = await ask(sim, 'prune --dry-run', (ctx) => pruneBackups(ctx, { dryRun: true, damaged }));
  const { expired = [], kept = [], error } = result?.nodes[0] ?? {};
  if (error !== undefined && !sim.isTroubled) sim.fail(CONDEMNS, `prune --dry-run fails: ${error.message}`);
  if (kept.length === 0) return undefined;
  assertMayExpire(sim, 'prune --dry-run', expired);
  for (const backup of sim.listOwn()) {
    const reasons = kept.find(({ id }) => id === backup.id)?.reasons;
    const isCalledDamaged = reasons?.some((reason) => reason.includes('damaged'));
    if (isCalledDamaged === true && isUntouched(sim, sim.vault, backup))
      sim.fail(CONDEMNS, `prune --dry-run calls ${backup.id} damaged`);
    if (isCalledDamaged === false && sim.judgeData(sim.vault, backup) === 'lost')
      sim.fail(VOUCHES, `prune --dry-run keeps ${backup.id}, which is lost, as: ${reasons?.join('; ')}`);
  }
  return expired;
}

async function checkHoldPreviews(sim: Sim): Promise<void> {
  const own = sim.listOwn();
  const asked = own.length === 0 ? [] : [sim.random.one(own), ...own.filter((each) => sim.harmed.has(each)).slice(-3)];
  for (const backup of asked) {
    const answer = await runCommand(sim, (ctx) =>
      holdBackup(ctx, { backup: backup.id, reason: 'audit', dryRun: true }),
    );
    sim.count('hold --dry-run: asked');
    if (!hasSucceeded(answer)) {
      if (!sim.isTroubled && sim.stores.some((store) => isUntouched(sim, store, backup)))
        sim.fail(CONDEMNS, `hold refuses ${backup.id}: ${describeFailure(answer)}`);
    } else if (!answer.warnings && sim.judgeData(answer.isExpired ? sim.second : sim.vault, backup) === 'lost')
      sim.fail(VOUCHES, `hold would protect ${backup.id}, which is lost, without a warning`);
  }
  for (const backup of own.filter((each) => sim.held.has(each) && !sim.harmed.has(each))) {
    const preview = (ctx: Context) => releaseHolds(ctx, { backup: backup.id, dryRun: true }, async () => {});
    const release = await ask(sim, 'hold --release --dry-run', preview);
    sim.held.delete(backup);
    assertMayExpire(sim, 'hold --release', release?.expires ?? []);
    sim.held.add(backup);
  }
}

/** For each control: what makes "met" untrue. */
function listBreaches(sim: Sim): Partial<Record<Report['controls'][number]['id'], string | undefined>> {
  const { vault, second, trueTime } = sim;

  const kept = sim.listOwn().filter((each) => !sim.isExpired(each) && !sim.forgotten.has(each));
  const isOfPeriod = ({ madeAt }: Made) => madeAt > trueTime - 30 * DAY && madeAt < trueTime - 3 * HOUR;
  const mustBeLocked = ({ madeAt }: Made) => madeAt > trueTime - (LOCK_DAYS - 1) * DAY;
  const isLocked = ({ parts }: Made) => vault instanceof VersionedStore && parts.every(({ key }) => vault.getLock(key));
  const unmet = listCountWants(sim.listOwn(), sim.policy).filter((want) => listGood(sim, vault, want).length === 0);
  return {
    integrity: kept.find((each) => sim.judgeData(vault, each) === 'lost')?.id,
    'second-copy': kept.find((each) => isOfPeriod(each) && sim.judgeData(second, each) === 'lost')?.id,
    retention:
      unmet.find(({ backups }) => backups.some((each) => kept.includes(each)))?.what ??
      [...sim.held].find((each) => sim.stores.every((store) => sim.judge(store, each) === 'lost'))?.id,
    history: findHistoryGap(sim, vault)?.what,
    locks: kept.find((each) => mustBeLocked(each) && !isLocked(each))?.id,
  };
}

async function checkReport(sim: Sim): Promise<void> {
  const report = await ask(sim, 'report', (ctx) => buildReport(ctx));
  const breaches = listBreaches(sim);
  for (const { id, result, rows } of report?.controls.filter((control) => control.id in breaches) ?? []) {
    const breach = breaches[id];
    sim.count(`report: ${id} is ${result}`);
    if (result === 'met' && breach !== undefined) sim.fail(VOUCHES, `the report calls ${id} met, despite ${breach}`);
    // Snapshots and pgBackRest's backups get no second copy from here.
    const isUncopied = id === 'second-copy' && sim.variant.kind !== 'dumps';
    const mayFail = breach !== undefined || isUncopied || (id === 'retention' && [...sim.onceHeld].some(sim.isExpired));
    if (result !== 'not-met' || mayFail || !isHealthy(sim)) continue;
    const failed = rows.filter((row) => row.result === result).flatMap(({ text, details }) => [text, ...details]);
    sim.fail(CONDEMNS, `the report calls ${id} not met: ${failed.join(' | ')}`);
  }
}
