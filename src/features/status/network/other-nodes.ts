import * as z from 'zod';
import { readOrElse } from '#core/errors.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { listKeptSeqs } from '#vault/sets/kept.ts';
import type { Context } from '../../shared/context.ts';
import { isBackedUpElsewhere, listUnscheduledNodes, readNodeOwner } from '../../shared/inventory/node-owner.ts';

export const OtherNodeJson = z.object({
  node: z.string(),
  /** Another scheduler has backed it up lately, and applies its own policy. */
  isBackedUpElsewhere: z.boolean(),
  /** The command that applies this config's policy, and records the node as retired here. */
  settle: z.string(),
});
type OtherNode = z.infer<typeof OtherNodeJson>;

/** The nodes whose backups this config's scheduled retention leaves alone, or why they could not be read. */
export interface OtherNodes {
  readonly answer: OtherNode[];
  readonly unasked?: string;
}

export async function readOtherNodes(ctx: Context, vault: Vault): Promise<OtherNodes> {
  const describe = async (node: string): Promise<OtherNode[]> => {
    if ((await readNodeOwner(ctx, vault, node)) !== undefined) return [];
    if ((await listKeptSeqs(vault, node)).length === 0) return [];

    const settle = ctx.formatCommand(['prune', '--node', node]);
    return [{ node, isBackedUpElsewhere: await isBackedUpElsewhere(ctx, vault, node), settle }];
  };

  const read = async (): Promise<OtherNodes> => {
    const found = await mapConcurrent(await listUnscheduledNodes(ctx.config, vault), describe);
    return { answer: found.flat() };
  };
  return readOrElse(read, ({ message }) => ({ answer: [], unasked: message }));
}
