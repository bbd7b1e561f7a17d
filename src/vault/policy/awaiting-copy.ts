/** Names the backups that stay only because they have no copy, for the checks and for the renewal of locks. */

import type { Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { type Attempt, getAttemptPrefix } from '../layout/layout.ts';
import { parseAttempt } from '../layout/parse-key.ts';
import { appendMarker, type Marker, readNewestMarker } from '../records/markers.ts';

export const getAwaitingCopyPrefix = (node: string): string => `evidence/${node}.awaiting/`;

/** Short, so that ten fit into a file's name. */
const toId = ({ node, slot, fence }: Attempt): string =>
  sha256(Buffer.from(getAttemptPrefix(node, slot, fence))).slice(0, 12);

// oxlint-disable-next-line ledgerhold/no-message-search -- a marker holds data, not a sentence
const listIds = (marker: Marker | undefined): string[] => marker?.text.match(/[0-9a-f]{12}/g) ?? [];

export async function recordAwaitingCopy(vault: Vault, node: string, backups: readonly Attempt[]): Promise<void> {
  const prefix = getAwaitingCopyPrefix(node);
  await appendMarker(vault, prefix, await readNewestMarker(vault, prefix), backups.map(toId).join('-') || 'none');
}

export const countAwaitingCopy = async (vault: Vault, node: string): Promise<number> =>
  listIds(await readNewestMarker(vault, getAwaitingCopyPrefix(node))).length;

/** Whether a key is that of a file of a backup that the node's newest marker names. */
export function isAwaitingCopy(marker: Marker | undefined, key: string): boolean {
  const attempt = parseAttempt(key);
  return attempt !== undefined && listIds(marker).includes(toId(attempt));
}
