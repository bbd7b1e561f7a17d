import { CopyDrillRecord } from '../../core/sets/drill.ts';
import type { Vault } from '../../core/vault.ts';
import { readDocument } from '../documents.ts';
import { getCopyDrillLog } from '../layout.ts';
import { appendRecord } from '../numbered.ts';
import { readOrAddFinding } from '../verify-log.ts';

/** Stores the second account's test in its vault. The numbers of `drills/` belong to the first vault. Resolves to its key. */
export const recordCopyDrill = async (second: Vault, drill: CopyDrillRecord): Promise<string> =>
  (await appendRecord(second, getCopyDrillLog(drill.node), () => drill)).key;

/** Yields the tests that have passed or failed, newest first. `record` is undefined if it is damaged. */
export async function* readCopyDrillsNewestFirst(second: Vault, node: string) {
  const log = getCopyDrillLog(node);
  const keys = await Array.fromAsync(second.list(log.prefix), ({ key }) => key);
  for (const key of keys.reverse()) {
    const record = (await readOrAddFinding([], key, () => readDocument(second, key, CopyDrillRecord)))?.value;
    if (record?.outcome !== 'unknown') yield { key, record };
  }
}
