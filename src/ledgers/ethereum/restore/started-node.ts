import { createReadStream, existsSync } from 'node:fs';
import type { BlockRef } from '#core/chain/chain.ts';
import { getErrorMessage, LedgerholdError, readEach, readOrElse } from '#core/errors.ts';
import { DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { Run, RunCondition } from '#features/restore/contracts/recovery.ts';
import { pause } from '#local/timers.ts';
import { toMilliseconds } from '#protocols/ethereum/blocks/timestamp.ts';
import { fetchNodeId } from '#protocols/ethereum/nodes/node-id.ts';
import { normalizeRules } from '#protocols/ethereum/restore/rules.ts';
import { findBlockHash, findBlockHashInFile } from '#vault/chain/replaced-blocks.ts';
import { type Job, locateSavedBlocks } from './job.ts';
import { askHash, askHeight, readHeight, tryCall, withLastBlock } from './network.ts';
import type { NamedNode } from './survey.ts';

// A node that does not find the restored directory starts from the genesis, and signs another chain with its real key.

/** A healthy validator can show an earlier block for some seconds after its start. */
const MAX_STALL_MS = 60_000;

/** How long a stopped node may take to close its port. */
const STOP_SECONDS = 10;

/** What one runner has seen of a node that is below the imported block. */
interface Lag {
  /** The highest block that it has shown. */
  height: number;
  /** For how long it has answered since, without a higher block. Silence does not count. */
  stalledMs: number;
  /** Undefined if it did not answer the last time. */
  answeredAt: number | undefined;
}

interface Watch {
  lag: Lag | undefined;
  /** The other nodes are on the branch of the own one, so they may need it for their blocks. */
  isWithNetwork: boolean;
}

/** Holds unless the own node is seen to run on other data than the restored directory. The run then stops that node. */
export function requireRestoredStart(job: Job): RunCondition {
  const name = job.own?.name ?? 'the node';
  const watch: Watch = { lag: undefined, isWithNetwork: false };

  return {
    id: 'started-on-restored-data',
    title: `${name} has started on the restored data`,
    read: withLastBlock(job, (_, last) => checkStartedNode(job, last, watch)),
    remedy: `Make sure that the node’s data directory, or the mount of its container, is ${job.paths.datadir}, and that it has the network’s genesis. Keep the blocks that it has made off the network. Then run this again.`,
    isWatched: true,
    contain: async (run) => (watch.isWithNetwork ? describeSharedBranch(name) : stopNode(job, run, name)),
  };
}

const describeSharedBranch = (name: string): string =>
  `${name} was left running, because the other nodes are on its branch. If that is the network’s chain, agree with the members on a branch (docs/runbooks/blocks-replaced.md). Otherwise stop all of them.`;

async function checkStartedNode(job: Job, last: BlockRef, watch: Watch): Promise<StepCheck> {
  const { own, ctx } = job;
  const height = await readHeight(own);
  if (own === undefined || height < 0) {
    if (watch.lag !== undefined) watch.lag.answeredAt = undefined;
    return DONE;
  }

  const differing = await findDifferingBlock(job, own, height, last);
  watch.isWithNetwork = differing !== undefined && (await isBranchShared(job, differing, last));
  if (differing !== undefined) return notDone(`its block ${differing} differs from the backup’s`);

  watch.lag = height < last.number ? updateLag(watch.lag, height, ctx.clock.now().getTime()) : undefined;
  const isStalled = watch.lag !== undefined && watch.lag.stalledMs >= MAX_STALL_MS;
  return isStalled ? notDone(`it has stayed at block ${height} of ${last.number} for a minute`) : DONE;
}

function updateLag(lag: Lag | undefined, height: number, now: number): Lag {
  if (lag === undefined || height > lag.height) return { height, stalledMs: 0, answeredAt: now };

  const answeredMs = now - (lag.answeredAt ?? now);
  return { height: lag.height, stalledMs: lag.stalledMs + answeredMs, answeredAt: now };
}

const readHash = (node: Job['own'], number: number): Promise<string | undefined> =>
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the recovery ends only when the own node has shown the restored block
  readOrElse(
    () => askHash(node, number),
    () => undefined,
  );

/** Compares the highest block up to `height` that the restored data has too. Undefined unless it is seen to differ. */
async function findDifferingBlock(
  job: Job,
  node: NamedNode,
  height: number,
  last: BlockRef,
): Promise<number | undefined> {
  const { number, hash } = await findRestoredBlock(job, height, last);
  if (hash === undefined) return (await isMadeAfterPlan(job, node, number)) ? number : undefined;

  const shown = await readHash(node, number);
  return shown !== undefined && shown !== hash ? number : undefined;
}

/** The hash is undefined only for a block of the backup that the vault cannot show now. */
async function findRestoredBlock(
  job: Job,
  height: number,
  last: BlockRef,
): Promise<{ readonly number: number; readonly hash: string | undefined }> {
  const { head } = job.plan;
  if (height >= last.number) return last;
  if (height < head.number) return { number: height, hash: await readBackedUpHash(job, height) };

  const file = locateSavedBlocks(job, last)?.file;
  const hash = file !== undefined && existsSync(file) ? await findBlockHash(createReadStream(file), height) : undefined;
  return hash === undefined ? head : { number: height, hash };
}

/** With stored state, a restore also works if an old file is damaged or cold. No backed-up block is that young. */
async function isMadeAfterPlan({ plan }: Job, node: NamedNode, number: number): Promise<boolean> {
  const block = await tryCall(node, 'eth_getBlockByNumber', `0x${number.toString(16)}`, false);
  return toMilliseconds(Number(normalizeRules(block)['timestamp'])) > Date.parse(plan.createdAt);
}

async function readBackedUpHash({ vault, plan }: Job, number: number): Promise<string | undefined> {
  // A file has the hash of a block as the parent hash of the next one.
  const planned = plan.files.find(({ end }) => end > number);
  if (vault === undefined || planned === undefined) return undefined;

  const find = () => findBlockHashInFile(vault, { node: plan.node, file: planned.file }, number);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the caller then judges the block by its time
  return readOrElse(find, () => undefined);
}

/** Whether another node has left the backup for the own node's branch, and each one that runs is seen not to be on a different one. */
async function isBranchShared(job: Job, differing: number, last: BlockRef): Promise<boolean> {
  const { own, others = [] } = job;
  const readId = (node: Job['own']) => fetchNodeId((method) => tryCall(node, method));
  const ownId = await readId(own);
  const hasNoPeer = Number(await tryCall(own, 'net_peerCount')) === 0;

  const { values, failures } = await readEach(others, async (node): Promise<boolean | undefined> => {
    // A monitor is often the own node under another address. Geth tells its id only through the `admin` API.
    const hasMonitor = own?.isMonitor === true || node.isMonitor === true;
    const isOwnNode = ownId === undefined ? hasMonitor && hasNoPeer : (await readId(node)) === ownId;
    const height = Math.min((await askHeight(node)) ?? -1, differing);
    if (isOwnNode || height < 0) return undefined;

    const [ownHash, otherHash] = await Promise.all([askHash(own, height), askHash(node, height)]);
    if (ownHash === undefined || otherHash === undefined) return undefined;
    if (ownHash !== otherHash) return false;

    // Both branches have the blocks before the fork.
    return (await findDifferingBlock(job, node, height, last)) === undefined ? undefined : true;
  });

  return failures.length === 0 && values.includes(true) && !values.includes(false);
}

/** Resolves to what has become of the node, as a sentence. */
async function stopNode({ own, control, ctx }: Job, run: Run, name: string): Promise<string> {
  const stopByHand = `Stop ${name} now: it may be signing another chain.`;
  if (control === undefined) return stopByHand;

  try {
    await run.execute(control.stop);
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return `${getErrorMessage(error)}. ${stopByHand}`;
  }

  for (let waited = 0; waited < STOP_SECONDS; waited += 1) {
    const isGone = async () => (await askHeight(own)) === undefined;
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a node that fails counts as running
    if (await readOrElse(isGone, () => false)) return `${name} was stopped.`;
    await pause(1, ctx.signal);
  }
  return `It still answers after its stop command. ${stopByHand}`;
}
