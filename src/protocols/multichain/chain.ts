import * as z from 'zod';
import { realPatience } from '../patience.ts';
import { Block } from './document.ts';
import type { WalletRpc } from './rpc.ts';

export type Tip = z.infer<typeof Block>;

export const readTip = (rpc: WalletRpc): Promise<Tip> => rpc.call('getlastblockinfo', [], Block);

/** Whether a node's active chain has a block. `forked`: it has another block at that height. */
export async function locateBlock(rpc: WalletRpc, { height, hash }: Tip): Promise<'present' | 'behind' | 'forked'> {
  if ((await readTip(rpc)).height < height) return 'behind';
  return (await rpc.call('getblockhash', [height], z.string())) === hash ? 'present' : 'forked';
}

/** How a node stands to another one. `level`: it has the other one's newest block, and perhaps later ones. */
export interface Comparison {
  readonly state: 'level' | 'behind' | 'forked';
  readonly height: number;
  readonly otherHeight: number;
}

/** A new block needs a moment to reach a node, and so does the end of a race between two miners. */
const MAX_POLLS = 10;
const POLL_SECONDS = 0.5;

/** Repeats a reading until it is good, for a few seconds at most. Resolves to the last one. */
export async function pollBriefly<T>(
  signal: AbortSignal,
  read: () => Promise<T>,
  isGood: (value: T) => boolean,
): Promise<T> {
  for (let poll = 1; ; poll += 1) {
    const value = await read();
    if (isGood(value) || poll === MAX_POLLS) return value;
    await realPatience.pause(POLL_SECONDS, signal);
  }
}

export async function compareChains(node: WalletRpc, other: WalletRpc, signal: AbortSignal): Promise<Comparison> {
  // Fixed at the start, so that a node can reach it on a chain that grows.
  const { height: target } = await readTip(other);
  const compare = async (): Promise<Comparison> => {
    const { height: otherHeight } = await readTip(other);
    const { height } = await readTip(node);
    const common = Math.min(target, otherHeight, height);
    const [ours, theirs] = await Promise.all(
      [node, other].map((rpc) => rpc.call('getblockhash', [common], z.string())),
    );
    if (ours !== theirs) return { state: 'forked', height, otherHeight };
    return { state: height < Math.min(target, otherHeight) ? 'behind' : 'level', height, otherHeight };
  };
  return await pollBriefly(signal, compare, ({ state }) => state === 'level');
}

export function describeComparison(node: string, other: string, { state, height, otherHeight }: Comparison): string {
  const how = { level: 'is', behind: 'is behind,', forked: 'is on another branch,' }[state];
  return `${node} ${how} at block ${height}, and ${other} at ${otherHeight}`;
}

/** For a remedy. It is not said which of the two is right: the longer branch can be the false one. */
export const FORK_CAUTION =
  'Do not connect the two branches: the nodes of the shorter one would drop its blocks, and the transactions in them. A race between two miners ends with the next block, so first check again.';

const Permission = z.looseObject({ address: z.string(), type: z.string() });

/** The addresses with an explicit permission to mine. */
export async function listMiners(rpc: WalletRpc): Promise<string[]> {
  return selectMiners(await rpc.call('listpermissions', ['mine'], z.array(Permission)));
}

export const selectMiners = (permissions: readonly Readonly<Record<string, unknown>>[]): string[] =>
  permissions.filter(({ type }) => type === 'mine').map(({ address }) => String(address));
