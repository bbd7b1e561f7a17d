import { toInstant } from '../../core/names.ts';
import { DumpHeartbeat, type DumpRef, DumpResult, DumpTaskRivalled } from '../../core/sets/dump-task.ts';
import type { Vault } from '../../core/vault.ts';
import { NotADocument, putDocumentIfAbsent, readDocument } from '../documents.ts';
import { getHeartbeatKey, getTaskPrefix, getTaskResultKey, parseKeyNumber } from '../layout.ts';

/** Writes heartbeat `heartbeatNumber`. Rejects with `DumpTaskRivalled` if another task has written it. */
export async function writeHeartbeat(
  vault: Vault,
  dump: DumpRef,
  heartbeatNumber: number,
  now: Date,
  bytesDumped: number,
): Promise<void> {
  const format = 'ledgerhold/dump-heartbeat/1';
  const heartbeat: DumpHeartbeat = {
    format,
    ...pickAttemptFields(dump),
    n: heartbeatNumber,
    at: toInstant(now),
    bytes: bytesDumped,
  };
  if ((await putDocumentIfAbsent(vault, getHeartbeatKey(dump, dump.component, heartbeatNumber), heartbeat)).won) return;
  throw new DumpTaskRivalled(
    `another task is dumping ${dump.component} of ${dump.node}, attempt ${dump.fence} of the backup for ${dump.slot}, or has done so`,
    'Do nothing for this task. If its run has failed, run the whole backup again.',
  );
}

/** A heartbeat, with the time at which the vault stored it. */
interface SeenHeartbeat {
  readonly bytes: number;
  readonly seenAt: Date;
}

/** The newest heartbeat; undefined if there is none. */
export async function readNewestHeartbeat(vault: Vault, dump: DumpRef): Promise<SeenHeartbeat | undefined> {
  let newest: { key: string; modifiedAt: Date } | undefined;
  for await (const each of vault.list(getTaskPrefix(dump, dump.component)))
    if (parseKeyNumber(each.key) !== undefined) newest = each;
  if (newest === undefined) return undefined;
  const heartbeat = await readDocument(vault, newest.key, DumpHeartbeat);
  if (heartbeat === undefined) return undefined;
  assertSameAttempt(newest.key, heartbeat.value, dump);
  return { bytes: heartbeat.value.bytes, seenAt: newest.modifiedAt };
}

export async function writeDumpResult(vault: Vault, dump: DumpRef, outcome: DumpResult['outcome']): Promise<void> {
  const result: DumpResult = { format: 'ledgerhold/dump-result/1', ...pickAttemptFields(dump), outcome };
  await putDocumentIfAbsent(vault, getTaskResultKey(dump, dump.component), result);
}

/** Undefined while there is no result. Rejects with `NotADocument` if it is damaged or belongs to another capture. */
export async function readDumpResult(vault: Vault, dump: DumpRef): Promise<DumpResult['outcome'] | undefined> {
  const key = getTaskResultKey(dump, dump.component);
  const result = await readDocument(vault, key, DumpResult);
  if (result === undefined) return undefined;
  assertSameAttempt(key, result.value, dump);
  return result.value.outcome;
}

function pickAttemptFields({ network, node, slot, fence, component }: DumpRef): DumpRef {
  return { network, node, slot, fence, component };
}

function assertSameAttempt(key: string, storedRef: DumpRef, expectedRef: DumpRef): void {
  const [recorded, expected] = [storedRef, expectedRef].map((each) => JSON.stringify(pickAttemptFields(each)));
  if (recorded === expected) return;
  const remedy = 'Compare the object with another copy of the vault.';
  throw new NotADocument(`${key} is about ${recorded}: moved or replayed`, remedy);
}
