import type { Config } from '#config/schema.ts';
import { formatSetId } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { getReadingIfKnown } from '#core/sets/positions.ts';
import type { Vault } from '#core/vault.ts';
import type { Finding } from '#core/verify/proof.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { listManifestSeqs, readManifest, readReceipts, readTombstone } from '#vault/logs/manifests.ts';
import { readOrAddFinding } from '#vault/logs/verify-log.ts';
import { findNewestRestoreOrUndo, readRestoresNewestFirst } from '#vault/records/restores.ts';

/** A participant’s database in a set. */
export interface ParticipantState {
  readonly component: string;
  readonly identity: string;
  /** When the capture of this participant's database began. */
  readonly at: string;
}

/** Reads the participant databases of a set. Skips those whose participant id is unknown. */
export async function listParticipantCaptures(vault: Vault, node: string, seq: number): Promise<ParticipantState[]> {
  const manifest = await readManifest(vault, node, seq);
  const participants = manifest?.value.components.filter(({ role }) => role === 'participant') ?? [];
  const states = participants.map(async ({ component, start: { key }, end }) => {
    const receipts = await readReceipts(vault, { start: key, end: end.key });
    const reading = receipts.end?.value.reading;
    if (receipts.start === undefined || reading?.status !== 'known' || reading.identity === null) return [];
    return [{ component, identity: reading.identity, at: receipts.start.value.startedAt }];
  });
  return (await Promise.all(states)).flat();
}

/** Reads the id of the participant whose users a set contains. */
export async function readCapturedParticipantId(
  vault: Vault,
  { components: [captured] }: Manifest,
): Promise<string | undefined> {
  if (captured === undefined) return undefined;
  const { end } = await readReceipts(vault, { start: captured.start.key, end: captured.end.key });
  return getReadingIfKnown(end?.value.reading)?.identity ?? undefined;
}

/**
 * Finds when a participant was first restored after `at`. Later captures show the restored participant, so they are
 * missing what the restore lost. Undefined if it was not restored, or if the newest restore was undone.
 */
export async function findFirstRestoreTimeAfterCapture(
  vault: Vault,
  node: string,
  { component, at }: Pick<ParticipantState, 'component' | 'at'>,
): Promise<string | undefined> {
  let first: string | undefined;
  for await (const { value } of readRestoresNewestFirst(vault, node)) {
    if (value.act === 'undone' || value.at <= at) break;
    const hasComponent = value.databases?.some((each) => each.component === component) === true;
    if (value.act === 'restored' && hasComponent) first = value.at;
  }
  return first;
}

/**
 * Finds the last capture of users up to `time` that has not expired. Skips manifests that cannot be read, and tells
 * `warn` of those that may be of a later one.
 */
export async function findLastUnexpiredCaptureUpToTime(
  vault: Vault,
  node: string,
  time: string,
  warn?: (message: string) => void,
): Promise<Manifest | undefined> {
  const seqs = await listManifestSeqs(vault, node);
  const readManifestIfValid = async (seq: number, findings: Finding[] = []): Promise<Manifest | undefined> =>
    (await readOrAddFinding(findings, getManifestKey(node, seq), () => readManifest(vault, node, seq)))?.value;
  // Binary search, because there can be thousands of captures.
  let low = 0;
  let high = seqs.length;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (((await readManifestIfValid(seqs[middle] ?? 0))?.sealedAt ?? '') <= time) low = middle + 1;
    else high = middle;
  }
  for (const seq of seqs.slice(0, low).toReversed()) {
    const findings: Finding[] = [];
    const manifest = await readManifestIfValid(seq, findings);
    for (const { text } of findings) warn?.(`${formatSetId(node, seq)} is skipped: ${text}`);
    if (manifest === undefined || manifest.sealedAt > time) continue;
    if ((await readTombstone(vault, node, seq)) === undefined) return manifest;
  }
  return undefined;
}

/** The last capture of a participant’s users before it was restored, and when that was. Undefined if it was not. */
export async function findCaptureBeforeRestore(
  vault: Vault,
  { nodes }: Config,
  usersNodeName: string,
  now: string,
  warn: (message: string) => void,
): Promise<{ readonly capture: Manifest; readonly restoredAt: string } | undefined> {
  const newest = await findLastUnexpiredCaptureUpToTime(vault, usersNodeName, now);
  const owner = newest && (await readCapturedParticipantId(vault, newest));
  if (owner === undefined) return undefined;
  for (const { name } of nodes) {
    const restore = await findNewestRestoreOrUndo(vault, name);
    if (restore?.act !== 'restored' || restore.set === undefined) continue;
    const states = await listParticipantCaptures(vault, name, Number(restore.set.split('/')[1]));
    const state = states.find(({ identity }) => identity === owner);
    const restoredAt = state && (await findFirstRestoreTimeAfterCapture(vault, name, state));
    if (restoredAt === undefined) continue;
    const capture = await findLastUnexpiredCaptureUpToTime(vault, usersNodeName, restoredAt, warn);
    if (capture !== undefined) return { capture, restoredAt };
  }
  return undefined;
}
