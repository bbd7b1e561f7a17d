import { readUnlessVaultLost } from '#features/restore/shared/unread.ts';
import { tryReadNewestEndReceipt } from '#features/restore/survey/members.ts';
import { listComponentsByNode } from '#features/restore/survey/node-components.ts';
import type { ConfiguredPart } from '#features/restore/survey/parts.ts';
import type { Context } from '#features/shared/context.ts';
import { hasPeersByDefault, toBackedUpPart } from '#protocols/canton/orderer/outlook.ts';
import { listSplitPairs } from '#protocols/canton/orderer/pairs.ts';
import { getProtocol } from '#protocols/registry.ts';

/** By the id of each orderer that could fetch no block from a peer: the id of its sequencer. */
export async function listLoneOrderers(ctx: Context, parts: readonly ConfiguredPart[]): Promise<Map<string, string>> {
  const pairs = listComponentsByNode(parts).flatMap(listSplitPairs);

  const lone = new Map<string, string>();
  for (const { orderer, sequencer } of pairs)
    if (!(await hasPeers(ctx, sequencer.part))) lone.set(orderer.part.id, sequencer.part.id);
  return lone;
}

/** Asks the newest backup. The log restores a server without the vault, which may have been lost with it. */
async function hasPeers(ctx: Context, part: ConfiguredPart): Promise<boolean> {
  const protocol = getProtocol(part.config.protocol);
  const end = await readUnlessVaultLost(ctx.openVault, async () =>
    tryReadNewestEndReceipt(await ctx.openVault(), part),
  );

  const reading = end && toBackedUpPart(part, end, protocol).reading;
  if (reading?.peers !== undefined) return reading.peers.length > 0;
  return reading?.members === undefined && hasPeersByDefault(protocol);
}
