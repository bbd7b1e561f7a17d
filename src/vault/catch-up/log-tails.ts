import type { Vault } from '#core/vault.ts';
import { listFolderNames } from '../access/listing.ts';
import { type CopyContext, copyObjects } from '../copies/copy-object.ts';
import { FORMAT_KEY, getRestoresPrefix } from '../layout/layout.ts';
import { type NumberedKeys, toLog } from '../logs/numbered.ts';
import { compareLog, getNodeLogs } from '../members/compare-logs.ts';

const createCopyContext = (to: Vault, from: Vault, signal: AbortSignal): CopyContext => ({
  from,
  to,
  signal,
  damaged: new Set(),
  onObject: () => {},
  large: undefined,
});

/**
 * Takes what cannot wait for a fill: the format and the public keys, and the Lightning logs, which a node continues as
 * soon as it runs.
 */
export async function takeEssentials(vault: Vault, copy: Vault, signal: AbortSignal): Promise<void> {
  const context = createCopyContext(vault, copy, signal);
  await copyObjects(context, [{ key: FORMAT_KEY }]);
  await copyObjects(context, await Array.fromAsync(copy.list('keys/')));

  for (const node of await listFolderNames(copy, 'lightning')) await takeLogTail(context, getNodeLogs(node).lightning);
}

/** Takes the records that a recovery has added to the copy since the fill. False if the logs must be merged instead. */
export async function takeRestoreRecords(
  vault: Vault,
  copy: Vault,
  node: string,
  signal: AbortSignal,
): Promise<boolean> {
  return takeLogTail(createCopyContext(vault, copy, signal), toLog(getRestoresPrefix(node)));
}

/** Resolves to whether the vault now has all of the copy's entries. */
async function takeLogTail(context: CopyContext, log: NumberedKeys): Promise<boolean> {
  const { state, ours } = await compareLog(context.to, context.from, log);
  if (state !== 'behind') return state === 'contained';

  await copyObjects(context, await Array.fromAsync(context.from.list(log.prefix, log.keyOf(ours))));
  return true;
}
