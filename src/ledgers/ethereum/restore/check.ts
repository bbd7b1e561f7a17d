import { LedgerholdError, type ReadResult, tryRead } from '#core/errors.ts';
import type { ChainCheck, ChainCheckRequest, CheckedNode } from '#features/restore/contracts/chain.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { pause } from '#local/timers.ts';
import { findChainConfig, listNamedNodes, type NamedNode, toNamedNode } from './survey.ts';

const POLL_INTERVAL_SECONDS = 2;

/** Checks that the nodes have one chain, with every block that the plan knows of. Needs no vault, and changes nothing. */
export async function checkRestoredChain(ctx: VaultContext, request: ChainCheckRequest): Promise<ChainCheck> {
  const { plan, wait } = request;
  const nodes = listCheckedNodes(ctx, request);
  const surviving = (plan.survivors ?? []).map(({ state, head = 0 }) => (state === 'ahead' ? head : 0));
  let block = Math.max(plan.head.number, plan.saved?.last.number ?? 0, ...surviving);

  // Each node's first answer counts, so that the nodes of a growing chain can reach the block.
  const heads = new Map<NamedNode, ReadResult<number>>();
  const readHead = async (node: NamedNode): Promise<void> => {
    const known = heads.get(node);
    if (known !== undefined && known.failure === undefined) return;

    const read = await tryRead(async () => (await node.open()).readHead());
    heads.set(node, read);
    if (read.failure === undefined) block = Math.max(block, read.value);
  };

  for (let reported = ''; ; await pause(POLL_INTERVAL_SECONDS, ctx.signal)) {
    await mapConcurrent(nodes, readHead);

    const hashes = new Map([plan.head, plan.saved?.last ?? plan.head].map(({ number, hash }) => [number, hash]));
    const checked = await mapConcurrent(nodes, async (node) => {
      const failure = heads.get(node)?.failure;
      return failure === undefined ? checkNode(node, block, hashes) : toUncompared(node.name, failure);
    });
    const has = (...states: CheckedNode['state'][]) => checked.some(({ state }) => states.includes(state));
    if (wait !== true || has('other-branch', 'crashed') || !has('behind', 'unknown')) {
      const open = has('unknown') ? 'not-compared' : 'fits';
      const status = has('other-branch') ? 'forked' : has('behind', 'crashed') ? 'behind' : open;
      return { status, block, nodes: checked };
    }
    const message = checked.flatMap(({ state, text }) => (state === 'ready' ? [] : text)).join('; ');
    if (message !== reported) ctx.report({ type: 'progress', message });
    reported = message;
  }
}

function listCheckedNodes({ signal, findConfig }: VaultContext, { plan, rpc }: ChainCheckRequest): NamedNode[] {
  if (rpc !== undefined) return rpc.map((url) => toNamedNode('--rpc', url, signal));
  const configured = findConfig();
  const config = findChainConfig(configured, plan);
  if (configured && config) return listNamedNodes(configured, config, signal);
  throw new UsageError(`no config names the nodes of ${plan.node}`, 'Name them with --rpc URL.');
}

const toUncompared = (name: string, failure: Error): CheckedNode => ({
  name,
  state: 'unknown',
  text: `${name} was not compared: ${failure.message}`,
});

/** `hashes` has the known blocks. The first node that has `block` adds its hash, and the others must agree. */
export async function checkNode(
  { name, open }: NamedNode,
  block: number,
  hashes: Map<number, string>,
): Promise<CheckedNode> {
  const toResult = (state: CheckedNode['state'], text: string) => ({ name, state, text: `${name} ${text}` });
  try {
    const node = await open();
    const head = await node.readHead();
    for (const number of new Set([...hashes.keys(), block])) {
      const hash = number > head ? undefined : await node.readHash(number);
      if (hash === undefined) continue;
      if (!hashes.has(number)) hashes.set(number, hash);
      if (hashes.get(number) !== hash) return toResult('other-branch', `is on another branch: block ${number} differs`);
    }
    // The head is read again, because a node that runs may have got the next block meanwhile.
    if ((await node.readHash(head + 1)) !== undefined && (await node.readHead()) === head)
      return toResult('crashed', `has crashed: it shows block ${head}, and has stored later ones`);
    if (head < block) return toResult('behind', `is at block ${head} of ${block}`);

    const hasState = await node.hasState?.(head);
    if (hasState === false)
      return toResult('crashed', `has block ${head} without its state, so it cannot continue. Restore that node too`);
    const unchecked = hasState === undefined && node.hasState !== undefined;
    return toResult(
      'ready',
      `has block ${block}${unchecked ? '; its state was not checked, because it refuses eth_getBalance' : ''}`,
    );
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return toUncompared(name, error);
  }
}
