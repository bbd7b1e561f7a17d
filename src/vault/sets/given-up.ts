import { parseExpiryCauses } from '#core/decision/keep-reasons.ts';
import type { Tombstone } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getTombstonesPrefix, parseKeyNumber } from '../layout/layout.ts';
import { isKeyOfKind } from '../layout/parse-key.ts';
import { readTombstone } from '../logs/manifests.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';

/** Whether `prune --damaged` gave the backup up. */
export const isGivenUp = (tombstone: Tombstone): boolean => parseExpiryCauses(tombstone).isGivenUp;

/** Undefined if it is missing or cannot be read. Verifies no signature. */
export const tryReadTombstone = async (vault: Vault, node: string, seq: number): Promise<Tombstone | undefined> =>
  (await readOrAddFinding([], node, () => readTombstone(vault, node, seq)))?.value;

/** The tombstones of the backups that were given up as damaged at or after a time, oldest first. */
export async function listGivenUpSince(vault: Vault, node: string, sinceMs: number): Promise<Tombstone[]> {
  const objects = await Array.fromAsync(vault.list(getTombstonesPrefix(node)));
  const isRecent = (key: string, at: Date) => at.getTime() >= sinceMs && isKeyOfKind(key, 'tombstone');
  const seqs = objects.flatMap(({ key, modifiedAt }) => (isRecent(key, modifiedAt) ? (parseKeyNumber(key) ?? []) : []));
  const tombstones = await mapConcurrent(seqs, (seq) => tryReadTombstone(vault, node, seq));
  return tombstones.flatMap((each) => (each && isGivenUp(each) && Date.parse(each.expiredAt) >= sinceMs ? each : []));
}
