import type * as z from 'zod';
import { DumpHeartbeat, type DumpRef, DumpResult, DumpTaskRivalled } from '#core/aws/dump-task.ts';
import { toInstant } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { getHeartbeatKey, getTaskPrefix, getTaskResultKey, parseKeyNumber } from '../layout/layout.ts';
import { NotADocument, putDocumentIfAbsent, readDocument } from '../logs/documents.ts';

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
  const heartbeat = await readOwnRecord(vault, newest.key, DumpHeartbeat, dump);
  return heartbeat && { bytes: heartbeat.bytes, seenAt: newest.modifiedAt };
}

export async function writeDumpResult(vault: Vault, dump: DumpRef, outcome: DumpResult['outcome']): Promise<void> {
  const result: DumpResult = { format: 'ledgerhold/dump-result/1', ...pickAttemptFields(dump), outcome };
  await putDocumentIfAbsent(vault, getTaskResultKey(dump, dump.component), result);
}

/** Undefined while there is no result. Rejects with `NotADocument` if it is damaged or belongs to another capture. */
export async function readDumpResult(vault: Vault, dump: DumpRef): Promise<DumpResult['outcome'] | undefined> {
  return (await readOwnRecord(vault, getTaskResultKey(dump, dump.component), DumpResult, dump))?.outcome;
}

function pickAttemptFields({ network, node, slot, fence, component }: DumpRef): DumpRef {
  return { network, node, slot, fence, component };
}

async function readOwnRecord<T extends DumpRef>(vault: Vault, key: string, schema: z.ZodType<T>, dump: DumpRef) {
  const record = (await readDocument(vault, key, schema))?.value;
  if (record === undefined) return undefined;
  const [recorded, expected] = [record, dump].map((each) => JSON.stringify(pickAttemptFields(each)));
  if (recorded === expected) return record;
  throw new NotADocument(`${key} is about ${recorded}: moved or replayed`);
}
