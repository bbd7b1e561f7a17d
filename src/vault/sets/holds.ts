import { ignoreViolation } from '#core/errors.ts';
import { NodeName, Seq, toInstant } from '#core/names.ts';
import { Hold, parseUserHolder } from '#core/sets/hold.ts';
import { getRollbackKind } from '#core/sets/rollback.ts';
import type { RetentionSummary } from '#core/sets/summary.ts';
import type { Vault, VaultPorts } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { createSeqRange, filterConcurrent } from '../access/concurrency.ts';
import { getHoldKey, getHoldsPrefix } from '../layout/layout.ts';
import { NotADocument, readDocument } from '../logs/documents.ts';
import { appendRecord, toLog } from '../logs/numbered.ts';
import { hasRecoveryHoldEnded } from './recovery-hold.ts';
import { readOpenRollbacks } from './rollbacks.ts';

interface HoldRequest {
  readonly node: string;
  readonly seq: number;
  readonly by: string;
  readonly until: Date;
}

/** Protects a set from retention until a date. Resolves to the hold's key. */
export async function placeRetentionHold(
  { node, seq, by, until }: HoldRequest,
  { vault, clock }: VaultPorts,
): Promise<string> {
  const [at, end] = [clock.now(), until].map(toInstant);
  const what = { node: NodeName.parse(node), seq: Seq.parse(seq), by, at, until: end };
  const build = (n: number) => Hold.parse({ format: 'ledgerhold/hold/1', n, ...what });
  return (await appendRecord(vault, toLog(getHoldsPrefix(node)), build)).key;
}

/**
 * The records in `holds/` that are in force. Skips those that had ended when the summary was written. Rejects with
 * `NotADocument` if any other is unreadable.
 */
export const readPlainHolds = async (
  vault: Vault,
  node: string,
  now: Date,
  summary?: RetentionSummary,
): Promise<Hold[]> => (await readHolds(vault, node, now, summary)).active;

/** Who holds which set now, by the set's number. Rejects like `readPlainHolds`. */
export const readActiveHolds = async (vault: Vault, node: string, now: Date, summary?: RetentionSummary) =>
  readHolders(vault, node, await readPlainHolds(vault, node, now, summary));

/** By set number: the holder among `active`, or else the rollback that needs the set. */
export async function readHolders(
  vault: Vault,
  node: string,
  active: readonly Hold[],
): Promise<ReadonlyMap<number, string>> {
  const holders = new Map<number, string>(active.map(({ seq, by, until }) => [seq, `${by}, until ${until}`]));
  for (const rollback of await readOpenRollbacks(vault, node)) {
    holders.set(rollback.seq, 'the last backup before a rollback, until `ledgerhold accept-rollback`');
    // Backups of a source that may be empty take the place of none from before.
    for (const seq of getRollbackKind(rollback) === 'source' ? createSeqRange(rollback.seq) : [])
      holders.set(seq, 'from before its source was replaced, until `ledgerhold accept-rollback`');
  }
  return holders;
}

/** Unlike a user's hold, that of a restore or a restore test anchors the gap rule. */
export const isRestoreHold = ({ by }: Hold): boolean => parseUserHolder(by) === undefined;

/** What the next summary says about holds. */
export async function readHoldsToCarry(vault: Vault, node: string, now: Date, summary: RetentionSummary | undefined) {
  const { n, active } = await readHolds(vault, node, now, summary);
  return { n, active: active.map((hold) => hold.n) };
}

async function areSummarizedHoldsCurrent(vault: Vault, { node, at, holds }: RetentionSummary, now: Date) {
  // After the clock was set back, a hold that seemed to have ended may be active again.
  if (Date.parse(at) > now.getTime()) return false;
  if (holds.n === 0) return true;
  // If the newest holds were lost, later ones take their numbers. A damaged one still has its number.
  const isReplaced = await readDocument(vault, getHoldKey(node, holds.n), Hold).then(
    (newest) => newest === undefined || Date.parse(newest.value.at) > Date.parse(at),
    ignoreViolation,
  );
  return isReplaced !== true;
}

async function readHolds(vault: Vault, node: string, now: Date, summary: RetentionSummary | undefined) {
  const known = summary && (await areSummarizedHoldsCurrent(vault, summary, now)) ? summary.holds : undefined;
  const keys = (known?.active ?? []).map((n) => getHoldKey(node, n));
  for await (const { key } of vault.list(getHoldsPrefix(node), known && getHoldKey(node, known.n))) keys.push(key);
  const holds: Hold[] = [];
  let n = known?.n ?? 0;
  for (const found of await mapConcurrent(keys, (key) => readDocument(vault, key, Hold))) {
    if (found === undefined) continue;
    const { key, value: hold } = found;
    if (getHoldKey(hold.node, hold.n) !== key) {
      throw new NotADocument(`${key} is hold ${hold.n} of ${hold.node}`, 'Compare it with another copy of the vault.');
    }
    holds.push(hold);
    n = Math.max(n, hold.n);
  }
  const active = listActiveHolds(holds, now);
  return { n, active: await filterConcurrent(active, async (hold) => !(await hasRecoveryHoldEnded(vault, hold))) };
}

/** `holds`: oldest first, because a holder's newest hold on a set counts. */
export function listActiveHolds(holds: readonly Hold[], now: Date): Hold[] {
  const newest = new Map(holds.map((hold) => [`${hold.seq} ${hold.by}`, hold]));
  // A hold that ends when it is placed releases an earlier one, whatever the time is.
  const isActive = ({ at, until }: Hold) => Date.parse(until) > Math.max(now.getTime(), Date.parse(at));
  return [...newest.values()].filter(isActive);
}
