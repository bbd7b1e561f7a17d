import { COPY_DRILLS_PREFIX } from '#core/drills/copies.ts';
import { CopyDrillRecord } from '#core/sets/drill.ts';
import type { Vault } from '#core/vault.ts';
import { listKeys } from '../access/listing.ts';
import { readIfIntact } from '../logs/documents.ts';
import { appendRecord, toLog } from '../logs/numbered.ts';

const getCopyDrillLog = (node: string) => toLog(`${COPY_DRILLS_PREFIX}${node}/`);

/** Stores the second account's test in its vault. The numbers of `drills/` belong to the first vault. Resolves to its key. */
export const recordCopyDrill = async (second: Vault, drill: CopyDrillRecord): Promise<string> =>
  (await appendRecord(second, getCopyDrillLog(drill.node), () => drill)).key;

/** The same for a backup that was not the newest. No node has a dot in its name, so no reader takes it for the last test. */
export const recordOlderCopyTest = async (second: Vault, test: CopyDrillRecord): Promise<string> =>
  (await appendRecord(second, getCopyDrillLog(`${test.node}.older`), () => test)).key;

/** Yields the tests that have passed or failed, newest first. `record` is undefined if it is damaged. */
export async function* readCopyDrillsNewestFirst(second: Vault, node: string) {
  for (const key of (await listKeys(second, getCopyDrillLog(node).prefix)).reverse()) {
    const record = (await readIfIntact(second, key, CopyDrillRecord))?.value;
    if (record?.outcome !== 'unknown') yield { key, record };
  }
}
