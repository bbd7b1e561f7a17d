import type { CliContext, CommandResult } from '../../cli/command.ts';
import { rotationNouns, safeText, unsafeText } from '../../cli/render/rotation.ts';
import { isSetNode } from '../../config/order.ts';
import type { Vault } from '../../core/vault.ts';
import type { StoredManifest } from '../../vault/manifests.ts';
import { readManifestsNewestFirst } from '../../vault/sets/newest.ts';
import { getNode, loadConfig } from '../shared/config.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openVault } from '../shared/vaults.ts';
import { judgeSet, verdictOf } from './judge-set.ts';
import { keysNow } from './keys-now.ts';

export interface StatusFlags {
  readonly node?: string;
}

/** Whether the newest set of a rotation still has every key of its node, and is whole in every vault. */
export async function rotationStatus(shell: CliContext, flags: StatusFlags): Promise<CommandResult> {
  const loaded = await loadConfig(shell);
  const node = getNode(loaded.config, flags.node);
  if (!isSetNode(node)) throw new UsageError(`${node.name} has no keys to rotate`, 'Name a node of Canton or Splice.');
  const set = await newestOfRotation(await openVault(loaded.config.vault, loaded.path), node.name);
  if (set === undefined) {
    return {
      exit: 1,
      code: 'NO_ROTATION',
      data: { node: node.name },
      text: [
        `No set of ${node.name} was made for a rotation. DO NOT REVOKE a key.`,
        'Generate the new key, then run `ledgerhold rotation begin --key NEW_KEY`.',
      ],
    };
  }
  const judged = await judgeSet(shell, loaded, node, set, await keysNow(shell, loaded, node));
  const text = judged.missing.length === 0 ? safeText(judged) : unsafeText(judged);
  return { ...verdictOf(judged), data: rotationNouns(judged), text };
}

async function newestOfRotation(vault: Vault, node: string): Promise<StoredManifest | undefined> {
  for await (const manifest of readManifestsNewestFirst(vault, node))
    if (manifest.value.reason === 'pre-revoke') return manifest;
  return undefined;
}
