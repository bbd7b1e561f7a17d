import { listVaultSubfolderNames, readReceipts, requireSetBySelector } from '#vault/logs/manifests.ts';
import type { VaultContext } from '../../shared/context.ts';
import { type ReadableSet, takeListedInventory, toReadableSet } from './list.ts';
import { checkSignaturesIfKeysGiven } from './signatures.ts';

export interface SetDetailsRequest {
  /** `node/number`, a number, a slot, or `latest`. */
  readonly set: string;
  readonly node?: string | undefined;
}

type Receipts = Awaited<ReturnType<typeof readReceipts>>;

export interface SetDetails extends ReadableSet {
  /** The start and end receipts of each capture, by component name. */
  readonly receipts: ReadonlyMap<string, Receipts>;
}

/** Reads a set with its receipts. Verifies only its signature, and only if public keys are given. */
export async function readSetDetails(ctx: VaultContext, request: SetDetailsRequest): Promise<SetDetails> {
  const vault = await ctx.openVault();
  const vaultNodes = await listVaultSubfolderNames(vault);
  const set = await requireSetBySelector(
    vault,
    request.set,
    request.node ?? findOnlyConfiguredNodeInVault(ctx, vaultNodes),
  );
  const receipts = new Map<string, Receipts>();
  for (const { component, start, end } of set.manifest.value.components) {
    receipts.set(component, await readReceipts(vault, { start: start.key, end: end.key }));
  }
  const signatures = await checkSignaturesIfKeysGiven(ctx, [set]);
  const { value } = set.manifest;
  const [row] = (await takeListedInventory(ctx, value.node, [value.seq])).rows;
  return { ...toReadableSet(set, signatures?.get(set.id), row), receipts };
}

/** The config's only node, if the config's vault has it. That vault may also have the nodes of other configs. */
export function findOnlyConfiguredNodeInVault(ctx: VaultContext, vaultNodes: readonly string[]): string | undefined {
  if (ctx.access.vault !== undefined) return undefined;
  const [only, another] = ctx.findConfig()?.config.nodes ?? [];
  return only !== undefined && another === undefined && vaultNodes.includes(only.name) ? only.name : undefined;
}
