import * as z from 'zod';
import { systemRetryTiming } from '../shared/retry.ts';
import { Block } from './document.ts';
import type { WalletRpc } from './rpc.ts';

export type Tip = z.infer<typeof Block>;

export const readTip = (rpc: WalletRpc): Promise<Tip> => rpc.call('getlastblockinfo', [], Block);

export const readBlock = async (rpc: WalletRpc, height: number): Promise<Tip> => ({
  height,
  hash: await rpc.call('getblockhash', [height], z.string()),
});

/** A race between miners replaces a block or two. Chains that differ this deep are separate branches. */
const SETTLED_DEPTH = 10;

/** The newest block that no race between miners replaces. */
export const readSettledBlock = (rpc: WalletRpc, tip: Tip): Promise<Tip> =>
  readBlock(rpc, Math.max(0, tip.height - SETTLED_DEPTH));

/** Whether a node's active chain has a block. `forked`: it has another block at that height. */
export async function checkBlockOnActiveChain(
  rpc: WalletRpc,
  { height, hash }: Tip,
): Promise<'present' | 'behind' | 'forked'> {
  if ((await readTip(rpc)).height < height) return 'behind';
  return (await readBlock(rpc, height)).hash === hash ? 'present' : 'forked';
}

/** How a node's chain compares with another's. `level`: it has the other node's newest block, and maybe later ones. */
export interface HeightComparison {
  readonly state: 'level' | 'behind' | 'forked';
  readonly height: number;
  readonly otherHeight: number;
}

/** Allows time for a new block to reach a node, or for a race between two miners to be resolved. */
const MAX_POLLS = 10;
const POLL_SECONDS = 0.5;

/** Calls `read` until `isGood` accepts the result, for a few seconds at most. Resolves to the last result. */
export async function pollBriefly<T>(
  signal: AbortSignal,
  read: () => Promise<T>,
  isGood: (value: T) => boolean,
): Promise<T> {
  for (let poll = 1; ; poll += 1) {
    const value = await read();
    if (isGood(value) || poll === MAX_POLLS) return value;
    await systemRetryTiming.pause(POLL_SECONDS, signal);
  }
}

export async function compareChainsWaitingForCatchUp(
  node: WalletRpc,
  other: WalletRpc,
  signal: AbortSignal,
): Promise<HeightComparison> {
  // Fix the target height first, so that the node can reach it even while the chain grows.
  const { height: target } = await readTip(other);
  const compareChainsOnce = async (): Promise<HeightComparison> => {
    const { height: otherHeight } = await readTip(other);
    const { height } = await readTip(node);
    const common = Math.min(target, otherHeight, height);
    const [hash, otherHash] = await Promise.all(
      [node, other].map((rpc) => rpc.call('getblockhash', [common], z.string())),
    );
    if (hash !== otherHash) return { state: 'forked', height, otherHeight };
    return { state: height < Math.min(target, otherHeight) ? 'behind' : 'level', height, otherHeight };
  };
  return await pollBriefly(signal, compareChainsOnce, ({ state }) => state === 'level');
}

export function describeChainComparison(
  node: string,
  other: string,
  { state, height, otherHeight }: HeightComparison,
): string {
  const how = { level: 'is', behind: 'is behind,', forked: 'is on another branch,' }[state];
  return `${node} ${how} at block ${height}, and ${other} at ${otherHeight}`;
}

/** Remedy text for a fork. It does not say which branch is right, because the longer one can be wrong. */
export const FORK_CAUTION =
  'Do not connect the two branches: the nodes of the shorter one would drop its blocks, and the transactions in them. A race between two miners ends with the next block, so first check again.';

const Permission = z.looseObject({ address: z.string(), type: z.string() });

/** The addresses with an explicit permission to mine. */
export async function listAddressesWithMinePermission(rpc: WalletRpc): Promise<string[]> {
  return selectMiners(await rpc.call('listpermissions', ['mine'], z.array(Permission)));
}

export const selectMiners = (permissions: readonly Readonly<Record<string, unknown>>[]): string[] =>
  permissions.filter(({ type }) => type === 'mine').map(({ address }) => String(address));
