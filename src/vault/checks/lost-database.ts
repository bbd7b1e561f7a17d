import { type CheckFinding, toFailFinding } from '#core/checks/results.ts';
import { formatSetId } from '#core/names.ts';
import type { Lease, Manifest } from '#core/sets/manifest.ts';
import { BASELINE_SEARCH_BUDGET, getBaselineSearchCost, getObservedReading } from '#core/sets/probed.ts';
import { StartReceipt } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import { listKeys } from '../access/listing.ts';
import { getAttemptPrefix, getReceiptKey } from '../layout/layout.ts';
import { isKeyOfKind } from '../layout/parse-key.ts';
import { readDocument } from '../logs/documents.ts';
import { readReceipts } from '../logs/manifests.ts';
import { readRestoreLog } from '../sets/backup-guard.ts';
import { type AdvicePorts, adviseTimeIfLogged } from '../sets/last-seen.ts';
import { readManifestsNewestFirst } from '../sets/newest.ts';

/** A capture fails with these if its database is empty or gone, but also if the config names the wrong one. */
const EMPTY_DATABASE_ERRORS: readonly unknown[] = ['WrongDatabase', 'NoSuchDatabase'];

/**
 * Reports a failed run that has found no position in a database that had one. The error does not say which capture has
 * failed, so each unfinished one must have the address that it had in the newest backup.
 */
export async function findLostDatabase(ports: AdvicePorts, failed: Lease): Promise<CheckFinding | undefined> {
  const { vault } = ports;
  const { node, error } = failed;
  if (!EMPTY_DATABASE_ERRORS.includes(error?.name)) return undefined;

  // After a restore has begun, only the next run shows the database's state.
  const restores = await readRestoreLog(vault, node);
  if (restores.some(({ at }) => Date.parse(at) > Date.parse(failed.at))) return undefined;

  const captures = await readUnfinishedCaptures(vault, failed);
  const backup = await findBackupWithPosition(vault, node, captures);
  if (backup === undefined) return undefined;

  const id = formatSetId(node, backup.seq);
  const text = `${node} has lost a database that ${id} has: ${error?.message}`;
  const components = captures.map(({ component }) => component);
  const recover =
    (await adviseTimeIfLogged(ports, backup, components)) ?? `Run \`ledgerhold restore run --node ${node}\`.`;
  const remedy = `${recover} If the data has only moved, correct the config, and run \`ledgerhold backup --node ${node}\`.`;
  return { ...toFailFinding('DATABASE_LOST', text, remedy), alarm: 'NODE_WENT_BACK', occurrence: `lost after ${id}` };
}

async function readUnfinishedCaptures(vault: Vault, attempt: Lease): Promise<StartReceipt[]> {
  const keys = await listKeys(vault, getAttemptPrefix(attempt.node, attempt.slot, attempt.fence));
  const starts = keys.filter((key) => isKeyOfKind(key, 'receipt') && key.endsWith('.start.json'));

  const unfinished: StartReceipt[] = [];
  for (const key of starts) {
    const start = (await readDocument(vault, key, StartReceipt))?.value;
    if (start !== undefined && !keys.includes(getReceiptKey(attempt, start.component, 'end'))) unfinished.push(start);
  }
  return unfinished;
}

/** The newest backup with a position of one of these captures. Undefined if one of them is new, or has moved since. */
async function findBackupWithPosition(
  vault: Vault,
  node: string,
  captures: readonly StartReceipt[],
): Promise<Manifest | undefined> {
  let budget = BASELINE_SEARCH_BUDGET;

  for await (const { value: backup } of readManifestsNewestFirst(vault, node)) {
    let hasPosition = false;
    for (const { component, source } of captures) {
      const cited = backup.components.find((each) => each.component === component);
      if (cited === undefined) return undefined;

      const { start, end } = await readReceipts(vault, { start: cited.start.key, end: cited.end.key });
      if (start?.value.source.at !== source.at) return undefined;
      hasPosition ||= end !== undefined && getObservedReading(end.value)?.status === 'known';
    }
    if (hasPosition) return backup;

    budget -= getBaselineSearchCost(backup);
    if (budget <= 0) break;
  }
  return undefined;
}
