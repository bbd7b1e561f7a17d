import type { BlockRef } from '#core/chain/chain.ts';
import { readOrElse, tryRead } from '#core/errors.ts';
import { cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import { RpcHostRefused, RpcRefused } from '#io/http/json-rpc-errors.ts';
import { pause } from '#local/timers.ts';
import { toMilliseconds } from '#protocols/ethereum/blocks/timestamp.ts';
import { countBftAgreement } from '#protocols/ethereum/nodes/quorum.ts';
import { isQuorumWithoutConsensusEngine } from '#protocols/ethereum/restore/import-method.ts';
import { getLowercasedGenesisConfig, normalizeRules } from '#protocols/ethereum/restore/rules.ts';
import { ignoreAbsentNode } from '#protocols/shared/answers.ts';
import { checkNode } from './check.ts';
import { readRestoredHead } from './datadir.ts';
import { type Job, NO_DATADIR } from './job.ts';
import type { NamedNode } from './survey.ts';

/** A check that needs the last block of the restored directory. If that is not known, the plan's block counts. */
export const withLastBlock = (job: Job, check: (job: Job, last: BlockRef) => Promise<StepCheck>) => async () => {
  const { plan, paths } = job;
  if (paths.datadir === NO_DATADIR) return check(job, plan.saved?.last ?? plan.head);
  const last = await readRestoredHead(paths.datadir, plan);
  return last === undefined ? notDone(`${paths.datadir} is not restored`) : check(job, last);
};

/** Undefined if the node is absent, or does not offer the method. Rejects if it fails, or if its secret is missing. */
export const askNode = async (named: Job['own'], method: string, ...params: readonly unknown[]): Promise<unknown> =>
  (await named?.open())?.ask?.(method, ...params);

/** Like `askNode`, for a caller that passes nothing without an answer: it looks for progress, or for a sign of life. */
export const tryCall = (named: Job['own'], method: string, ...params: readonly unknown[]): Promise<unknown> =>
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- no check passes because of a missing answer
  readOrElse(
    () => askNode(named, method, ...params),
    () => undefined,
  );

/** Undefined if the node is absent. Rejects like `askNode`. */
export const askHeight = async (named: Job['own']): Promise<number | undefined> =>
  named && ignoreAbsentNode((await named.open()).readHead());

/** Undefined if the node is absent, or lacks the block. Rejects like `askNode`. */
export const askHash = async (named: Job['own'], number: number): Promise<string | undefined> =>
  named && ignoreAbsentNode((await named.open()).readHash(number));

/** -1 without an answer. For the same callers as `tryCall`. */
export const readHeight = async (node: Job['own']): Promise<number> =>
  Number((await tryCall(node, 'eth_blockNumber')) ?? -1);

export const readTopHeight = async (nodes: readonly NamedNode[]): Promise<number> =>
  Math.max(-1, ...(await Promise.all(nodes.map(readHeight))));

const compareNode = (node: NamedNode, { number, hash }: BlockRef): ReturnType<typeof checkNode> =>
  checkNode(node, number, new Map([[number, hash]]));

/** A block of this age no longer shows that the network runs. */
const MAX_BLOCK_AGE_MS = 120_000;

/** Whether the others commit blocks after `last`. A height that grows does not show it: a node may only be syncing. */
export async function isRunning({ plan, genesis, others = [], ctx: { clock } }: Job, last: BlockRef): Promise<boolean> {
  const since = Math.max(Date.parse(plan.createdAt), clock.now().getTime() - MAX_BLOCK_AGE_MS);
  const answers = others.map(async (node) => {
    if ((await compareNode(node, last)).state !== 'ready') return false;
    // Raft makes no empty blocks.
    if (isQuorumWithoutConsensusEngine(plan.client, genesis) && (await tryCall(node, 'raft_leader'))) return true;
    const { number, timestamp } = normalizeRules(await tryCall(node, 'eth_getBlockByNumber', 'latest', false));
    return Number(number) > last.number && toMilliseconds(Number(timestamp)) > since;
  });
  return (await Promise.all(answers)).includes(true);
}

const isRefusal = (failure: unknown): boolean => failure instanceof RpcRefused || failure instanceof RpcHostRefused;

/**
 * Makes a check that asks the other nodes. Another member's node may refuse this machine. It is left out, like one that
 * is down, if a quorum is on the branch of `last`: alone it can commit no block. A node that merely fails may be our own
 * old one, so it is never left out. Nor are those that `isNeeded` selects.
 */
export async function checkWithQuorum(
  job: Job,
  last: BlockRef,
  check: (job: Job, last: BlockRef) => Promise<StepCheck>,
  isNeeded: (node: NamedNode) => boolean = () => false,
): Promise<StepCheck> {
  const seen = await check(job, last);
  if (seen.unread === undefined) return seen;

  const { own, others = [] } = job;
  const reads = await Promise.all(others.map((node) => tryRead(() => askHash(node, last.number))));
  const readable = others.filter((node, at) => isNeeded(node) || !isRefusal(reads[at]?.failure));
  if (readable.length === others.length) return seen;

  const holders = others.filter((_, at) => reads[at]?.failure === undefined && reads[at]?.value === last.hash);
  // The own node counts with its restored blocks.
  const countValidators = (nodes: readonly NamedNode[]) =>
    [own ?? [], nodes].flat().filter(({ isMonitor }) => isMonitor !== true).length;
  const isAgreed = holders.length > 0 && countValidators(holders) >= countBftAgreement(countValidators(others));
  if (!isAgreed && !(await isRunning(job, last))) return seen;

  const rest = await check({ ...job, others: readable }, last);
  return rest.state === 'done' ? { ...rest, isUnchecked: true, detail: seen.detail } : rest;
}

const POLL_SECONDS = 0.25;
const MAX_WATCH_SECONDS = 30;

/** Gives the network time for a block since the plan, also if it is the lost node's turn to propose. */
export async function checkSurvivorsFound(job: Job): Promise<StepCheck> {
  const { plan, others = [] } = job;
  const { clock, signal } = job.ctx;
  const { qbft, ibft2, ibft, clique } = getLowercasedGenesisConfig(job.genesis);
  const {
    period = 2,
    blockperiodseconds = period,
    requesttimeoutseconds = 0,
  } = normalizeRules(qbft ?? ibft2 ?? ibft ?? clique);
  const seconds = Math.min(2 * Number(blockperiodseconds) + Number(requesttimeoutseconds) + 1, MAX_WATCH_SECONDS);
  for (let waited = 0; waited < seconds && (await readTopHeight(others)) >= 0; waited += POLL_SECONDS) {
    if (await isRunning(job, plan.saved?.last ?? plan.head)) return DONE;
    if (clock.now().getTime() > Date.parse(plan.createdAt) + seconds * 1000) break;
    await pause(POLL_SECONDS, signal);
  }
  return cannotTell('no new block was seen, and a node or a disk that was not compared may have newer ones');
}

/** The precondition of a start: validators that lack `last` could commit other blocks in its place. */
export async function checkAllHaveLastBlock(job: Job, last: BlockRef): Promise<StepCheck> {
  const { own, others = [] } = job;
  // `restore apply` imports the backup only. Read first, so that a block made meanwhile is not taken for a survivor's.
  const top = Math.max(await readTopHeight(others), job.plan.saved?.last.number ?? 0);
  const nodes = await Promise.all(others.map((node) => compareNode(node, last)));
  const describe = (...states: string[]) =>
    nodes.flatMap(({ state, text }) => (states.includes(state) ? text : [])).join('; ');
  if (describe('other-branch') === '' && (await isRunning(job, last))) return DONE;
  const unfit = describe('behind', 'crashed', 'other-branch');
  if (unfit !== '') return notDone(unfit);
  if (top > Math.max(last.number, await readHeight(own)))
    return notDone(
      `a survivor has block ${top}, and the restored one only ${last.number}. Start that node without peers, or put the file with its blocks beside the plan`,
    );
  if (others.length === 0)
    return cannotTell(
      `the config names no other node. Confirm only if each has block ${last.number}, or stays stopped`,
    );
  const silent = describe('unknown');
  if (silent === '') return DONE;
  return cannotTell(`${silent}. Confirm only if each of these has block ${last.number}, or stays stopped`);
}

export async function checkOwnNode({ own }: Job, last: BlockRef, block = last.number): Promise<StepCheck> {
  const seen = own && (await checkNode(own, block, new Map([[last.number, last.hash]])));
  if (seen?.state === 'ready') return DONE;

  // Neither silence nor the blocks of another branch are progress.
  const height = seen?.state === 'behind' || seen?.state === 'crashed' ? await readHeight(own) : -1;
  return { ...notDone(seen?.text), progress: height < 0 ? undefined : String(height) };
}

/** The newest block of the others may still be on its way. */
export const checkNewBlock = async (job: Job, last: BlockRef): Promise<StepCheck> =>
  checkOwnNode(job, last, Math.max(last.number + 1, (await readTopHeight(job.others ?? [])) - 1));
