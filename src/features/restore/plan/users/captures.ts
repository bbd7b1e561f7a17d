import type { Config } from '../../../../config/schema.ts';
import type { Manifest } from '../../../../core/sets/manifest.ts';
import type { Vault } from '../../../../core/vault.ts';
import { getManifestKey } from '../../../../vault/layout.ts';
import { listManifestSeqs, readManifest, readReceipts, readTombstone } from '../../../../vault/manifests.ts';
import { findNewestRestore, readRestoresNewestFirst } from '../../../../vault/restores.ts';
import { readOrAddFinding } from '../../../../vault/verify-log.ts';

/** A participant’s database in a set. */
export interface ParticipantState {
  readonly component: string;
  readonly identity: string;
  /** When its capture began. */
  readonly at: string;
}

/** Those whose id is known. */
export async function participantsIn(vault: Vault, node: string, seq: number): Promise<ParticipantState[]> {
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

/** Whose users a set has. */
export async function ownerOf(vault: Vault, { components: [captured] }: Manifest): Promise<string | undefined> {
  if (captured === undefined) return undefined;
  const { end } = await readReceipts(vault, { start: captured.start.key, end: captured.end.key });
  const reading = end?.value.reading;
  return reading?.status === 'known' ? (reading.identity ?? undefined) : undefined;
}

/**
 * When a participant was first restored after `at`. The captures since then show the restored participant, and lack what the
 * restore has lost. Undefined if it was not, or if the newest restore was undone.
 */
export async function restoredSince(
  vault: Vault,
  node: string,
  { component, at }: Pick<ParticipantState, 'component' | 'at'>,
): Promise<string | undefined> {
  let first: string | undefined;
  for await (const { value } of readRestoresNewestFirst(vault, node)) {
    if (value.act === 'undone' || value.at <= at) break;
    const isMeant = value.databases?.some((each) => each.component === component) === true;
    if (value.act === 'restored' && isMeant) first = value.at;
  }
  return first;
}

/** The last capture of users before a time whose bytes retention has kept. Skips manifests that cannot be read. */
export async function lastCapture(vault: Vault, node: string, time: string): Promise<Manifest | undefined> {
  const seqs = await listManifestSeqs(vault, node);
  const manifestOf = async (seq: number): Promise<Manifest | undefined> =>
    (await readOrAddFinding([], getManifestKey(node, seq), () => readManifest(vault, node, seq)))?.value;
  // There can be thousands.
  let low = 0;
  let high = seqs.length;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (((await manifestOf(seqs[middle] ?? 0))?.sealedAt ?? '') <= time) low = middle + 1;
    else high = middle;
  }
  for (const seq of seqs.slice(0, low).toReversed()) {
    const manifest = await manifestOf(seq);
    if (manifest === undefined || manifest.sealedAt > time) continue;
    if ((await readTombstone(vault, node, seq)) === undefined) return manifest;
  }
  return undefined;
}

/** The last capture of a participant’s users before it was restored, and when that was. Undefined if it was not. */
export async function beforeRestore(
  vault: Vault,
  { nodes }: Config,
  users: string,
  now: string,
): Promise<{ readonly capture: Manifest; readonly restoredAt: string } | undefined> {
  const newest = await lastCapture(vault, users, now);
  const owner = newest && (await ownerOf(vault, newest));
  if (owner === undefined) return undefined;
  for (const { name } of nodes) {
    const restore = await findNewestRestore(vault, name);
    if (restore?.act !== 'restored' || restore.set === undefined) continue;
    const states = await participantsIn(vault, name, Number(restore.set.split('/')[1]));
    const state = states.find(({ identity }) => identity === owner);
    const restoredAt = state && (await restoredSince(vault, name, state));
    const capture = restoredAt === undefined ? undefined : await lastCapture(vault, users, restoredAt);
    if (restoredAt !== undefined && capture !== undefined) return { capture, restoredAt };
  }
  return undefined;
}
