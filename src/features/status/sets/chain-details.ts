import type { ChainManifest } from '#core/chain/chain.ts';
import { formatSetId } from '#core/names.ts';
import { toTesseraNodeName } from '#protocols/ethereum/payloads.ts';
import { resolveChainManifestSelector } from '#vault/chain/chain-set.ts';
import { type HistoryEntry, readHistory } from '#vault/chain/history.ts';
import type { Document } from '#vault/logs/documents.ts';
import { HISTORY, readSealedManifest } from '#vault/logs/manifest-log.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import type { VaultContext } from '../../shared/context.ts';
import { findOnlyConfiguredNodeInVault, type SetDetailsRequest } from './details.ts';
import { checkSignaturesIfKeysGiven, type SignatureStatus } from './signatures.ts';

export interface ChainBackupDetails {
  readonly id: string;
  readonly manifest: Document<ChainManifest>;
  /** The files that this backup has added. */
  readonly entries: readonly HistoryEntry[];
  /** Undefined if no public keys were given. */
  readonly signature: SignatureStatus | undefined;
}

/** Reads one backup of a chain. Undefined if the request is not for a chain. */
export async function findChainBackupDetails(
  ctx: VaultContext,
  request: SetDetailsRequest,
): Promise<ChainBackupDetails | undefined> {
  const vault = await ctx.openVault();
  const [nodes, chains] = await Promise.all([listVaultSubfolderNames(vault), listVaultSubfolderNames(vault, 'chain')]);
  // Unless the chain is named, the request means the backups of its Tessera.
  const defaults = chains.filter((chain) => !nodes.includes(toTesseraNodeName(chain)));
  const node = request.node ?? findOnlyConfiguredNodeInVault(ctx, [...nodes, ...defaults]);
  const selected = await resolveChainManifestSelector(vault, request.set, node);
  const manifest = selected && (await readSealedManifest(vault, HISTORY, selected.node, selected.seq));
  if (selected === undefined || manifest === undefined) return undefined;
  const id = formatSetId(selected.node, selected.seq);
  const entries = (await readHistory(vault, selected.node)).entries.filter(({ seq }) => seq === selected.seq);
  return { id, manifest, entries, signature: (await checkSignaturesIfKeysGiven(ctx, [{ id, manifest }]))?.get(id) };
}
