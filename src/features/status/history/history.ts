import type { ChainRecord } from '#core/chain/chain.ts';
import { getCanonicalRecords, type History, readHistory } from '#vault/chain/history.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import type { VaultContext } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';

export interface ChainHistory extends Pick<History, 'entries' | 'manifests' | 'head'> {
  readonly status: 'HISTORY' | 'NO_HISTORY';
  /** The vault's URL. */
  readonly vault: string;
  readonly node: string;
  /** The records of the files that are part of the chain. `entries` also has those that were replaced. */
  readonly canonical: readonly ChainRecord[];
}

/** Lists the files of a chain from genesis on. Verifies nothing. `node` is needed if the vault has several chains. */
export async function readChainHistory(
  ctx: VaultContext,
  request: { readonly node?: string } = {},
): Promise<ChainHistory> {
  const vault = await ctx.openVault();
  const node = requireNamedOrOnlyChain(request.node, await listVaultSubfolderNames(vault, 'chain'), vault.url);
  const { entries, manifests, head } = await readHistory(vault, node);
  const status = entries.length === 0 ? 'NO_HISTORY' : 'HISTORY';
  return { status, vault: vault.url, node, entries, manifests, head, canonical: getCanonicalRecords({ entries }) };
}

/** Returns the named chain, else the only one. Throws for a wrong name, which would look like a chain without files. */
function requireNamedOrOnlyChain(
  requestedName: string | undefined,
  nodes: readonly string[],
  vaultUrl: string,
): string {
  if (requestedName !== undefined && nodes.includes(requestedName)) return requestedName;
  if (requestedName !== undefined && nodes.length > 0) {
    throw new UsageError(`${vaultUrl} has no chain ${requestedName}`, `It has ${nodes.join(', ')}.`);
  }
  const [only, another] = nodes;
  if (only !== undefined && another === undefined) return only;
  if (only === undefined) {
    const remedy = '`ledgerhold list` shows all backups that there are.';
    const where = requestedName === undefined ? '' : ` in ${requestedName}`;
    throw new UsageError(`${vaultUrl} has no backup of a chain, participant or sequencer${where}`, remedy);
  }
  throw new UsageError(`${vaultUrl} has ${nodes.length} chains`, `Name one with --node: ${nodes.join(', ')}.`);
}
