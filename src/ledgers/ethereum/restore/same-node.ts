import { existsSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import type { EthereumNode } from '#config/nodes.ts';
import type { ChainManifest } from '#core/chain/chain.ts';
import { toPublicGenesis } from '#core/chain/public-genesis.ts';
import { MAX_JSON_FILE_BYTES } from '#core/parsing/input-limits.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { readOwnNode } from '#features/backup/chain/own-node.ts';
import { readOrWarn } from '#features/restore/shared/unread.ts';
import type { Context } from '#features/shared/context.ts';
import { createStandingReader } from '#features/shared/inventory/retired-nodes.ts';
import { readTextFile } from '#io/system/text-file.ts';
import { fetchNodeId } from '#protocols/ethereum/nodes/node-id.ts';
import { readSignedGenesisVersions } from '#vault/chain/genesis.ts';
import { findOwnNode } from './job.ts';
import { askHash, askNode } from './network.ts';

/** Whether the config's chain, and its own node, are those of which `backup` was taken under another name. */
export async function isSameChainNode(ctx: Context, chain: EthereumNode, backup: ChainManifest): Promise<boolean> {
  const { own, others = [] } = findOwnNode(ctx, chain, ctx.signal);
  const { head, node: name } = backup;
  if (!head) return false;

  const shownId = await readOrWarn(ctx, `the id of ${own?.name}`, () => fetchNodeId((method) => askNode(own, method)));
  if (!(await isSameOwnNode(ctx, chain, name, shownId))) return false;

  const hashes = await Promise.all(
    [own, ...others].map((node) =>
      readOrWarn(ctx, `block ${head.number} of ${node?.name}`, () => askHash(node, head.number)),
    ),
  );
  const shown = hashes.filter((hash) => hash !== undefined);
  return shown.length > 0 ? shown.includes(head.hash) : hasSameGenesis(ctx, chain, name);
}

/** All nodes of a network have the same blocks, so those do not show whose key and files the backups of `name` have. */
async function isSameOwnNode(
  ctx: Context,
  chain: EthereumNode,
  name: EthereumNode['name'],
  shownId: string | undefined,
): Promise<boolean> {
  const vault = await ctx.openVault();
  const keys = await ctx.readTrustedKeys();
  const current = await readOwnNode(vault, chain, keys);
  // `restore.nodeId` says nothing about the other name.
  const restore = chain.restore && { ...chain.restore, nodeId: undefined };
  const former = await readOwnNode(vault, { ...chain, name, ...(restore && { restore }) }, keys);
  if (current.stored.size > 0 && former.stored.size === 0) return false;

  const ids = [current.id, shownId].filter((id) => id !== undefined);
  if (former.id !== undefined && ids.length > 0) return ids.every((id) => id === former.id);
  if ((await createStandingReader(ctx, vault)({ name, kind: 'chain' })) !== 'elsewhere') return true;

  const doubt = `the backups of ${name} are not used, because they may be those of another machine’s node`;
  const remedy = `Only if ${chain.name} was called ${name}, give it that name in the config until it is recovered`;
  ctx.report({ type: 'warning', message: `${doubt}. ${remedy}` });
  return false;
}

/** For a network that is down. */
async function hasSameGenesis(ctx: Context, chain: EthereumNode, former: string): Promise<boolean> {
  const vault = await ctx.openVault();
  const keys = await ctx.readTrustedKeys();
  const readStored = async (name: string) =>
    (await readSignedGenesisVersions(vault, name, keys)).map(({ text }) => tryParseJson(text));

  const own = await readStored(chain.name);
  const file = chain.restore?.genesis && ctx.path(chain.restore.genesis);
  const text = file !== undefined && existsSync(file) ? await readTextFile(file, MAX_JSON_FILE_BYTES) : '';
  if (tryParseJson(text) !== undefined) own.push(tryParseJson(toPublicGenesis(text)));

  return (await readStored(former)).some((stored) => own.some((each) => isDeepStrictEqual(each, stored)));
}
