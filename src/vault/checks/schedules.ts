import { isDeepStrictEqual } from 'node:util';
import { toInstant } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { isInFuture } from '#core/time/future.ts';
import { type RecordedSchedule, ScheduleRecord, toRecordedSchedule } from '#core/time/recorded-schedule.ts';
import { DAY_SECONDS } from '#core/time/schedule.ts';
import { readChainManifestsNewestFirst } from '../chain/newest-history.ts';
import { getScheduleKey, getSchedulesPrefix } from '../layout/layout.ts';
import { appendRecord, readLog, toLog } from '../logs/numbered.ts';
import { type EvidenceReader, isSignedByTrustedKey, storeSignerPublicKey } from '../logs/trust.ts';
import type { EvidenceWriter } from '../records/evidence.ts';
import { readManifestsNewestFirst } from '../sets/newest.ts';

/** A schedule, and since when the vault has it. */
export type DatedSchedule = Pick<ScheduleRecord, 'at' | 'schedule'>;

/** A node's schedule records, oldest first. Leaves out those that are damaged, forged or dated in the future. */
export async function readScheduleRecords({ vault, network, trust }: EvidenceReader, node: string, now: Date) {
  const records: DatedSchedule[] = [];
  for (const record of await readLog(vault, getSchedulesPrefix(node), ScheduleRecord)) {
    if (getScheduleKey(record.value.node, record.value.n) !== record.key) continue;
    const isValid = record.value.network === network && !isInFuture(new Date(record.value.at), now);
    if (isValid && (await isSignedByTrustedKey(vault, trust, record))) records.push(record.value);
  }
  return records;
}

export const toDatedSchedule = ({ sealedAt, schedule }: Manifest): DatedSchedule | undefined =>
  schedule && { at: sealedAt, schedule };

/** Runs that a person starts on AWS have no schedule. */
const MAX_MANIFESTS_SEARCHED = 10;

/** The newest schedule that a trusted manifest or record has for a node. Undefined if there is none. */
async function readSignedSchedule(reader: EvidenceReader, node: string, now: Date) {
  const recorded = (await readScheduleRecords(reader, node, now)).at(-1);
  let remaining = MAX_MANIFESTS_SEARCHED;
  for await (const manifest of readManifestsNewestFirst(reader.vault, node)) {
    const sealed = toDatedSchedule(manifest.value);
    if (sealed !== undefined && (await isSignedByTrustedKey(reader.vault, reader.trust, manifest)))
      return recorded !== undefined && recorded.at >= sealed.at ? recorded : sealed;
    if (manifest.value.reason === 'schedule' || --remaining === 0) break;
  }
  return recorded;
}

/** A chain without a recorded schedule, as in a member's copy, is held to the slowest one that a chain can have. */
export async function readRecordedSchedule(
  reader: EvidenceReader,
  node: string,
  now: Date,
): Promise<DatedSchedule | undefined> {
  const signed = await readSignedSchedule(reader, node, now);
  if (signed !== undefined) return signed;
  for await (const { value } of readChainManifestsNewestFirst(reader.vault, node)) {
    const daily = { enabled: true, everySeconds: DAY_SECONDS, timeZone: 'UTC', chain: value.node };
    return { at: value.sealedAt, schedule: toRecordedSchedule(daily) };
  }
  return undefined;
}

/** Records what `change` makes of a node's recorded schedule, unless that is the same, or undefined. */
export async function updateRecordedSchedule(
  writer: Omit<EvidenceWriter, 'by'>,
  node: string,
  change: (recorded: RecordedSchedule | undefined) => RecordedSchedule | undefined,
): Promise<void> {
  const { vault, network, signer, clock } = writer;
  const recorded = (await readSignedSchedule(writer, node, clock.now()))?.schedule;
  const schedule = change(recorded);
  if (schedule === undefined || isDeepStrictEqual(schedule, recorded)) return;
  const about = { network, node, at: toInstant(clock.now()), signer: await storeSignerPublicKey(vault, signer) };
  const build = (n: number) => ScheduleRecord.parse({ format: 'ledgerhold/schedule/1', n, ...about, schedule });
  await appendRecord(vault, toLog(getSchedulesPrefix(node)), build, signer);
}
