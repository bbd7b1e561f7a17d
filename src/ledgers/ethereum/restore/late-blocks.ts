import { dirname } from 'node:path';
import type { BlockRef } from '#core/chain/chain.ts';
import { describeSplit } from '#core/chain/observations.ts';
import { type LedgerholdError, readEach } from '#core/errors.ts';
import { DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import { passUnlessUnread } from '#features/restore/shared/unread.ts';
import { getCurrentName } from '#features/shared/context.ts';
import { findSplit } from '#protocols/ethereum/nodes/split.ts';
import { findNewestChainManifest } from '#vault/chain/newest-history.ts';
import type { Job } from './job.ts';
import { askHash, askHeight, isRunning, readHeight } from './network.ts';
import { listSavedBlockFiles } from './saved-blocks.ts';
import type { NamedNode } from './survey.ts';

/** The last block of a file. Its name has only the start of `hash`. */
interface SavedEnd extends BlockRef {
  readonly file: string;
}

/** Reads the folder each time, because `restore plan --survivor` adds files while a recovery waits. */
async function listSavedEnds({ ctx, plan, file: planFile }: Job): Promise<SavedEnd[]> {
  const files = await listSavedBlockFiles({ folder: dirname(ctx.resolvePath(planFile)), node: plan.node });
  return files.flatMap((file) => {
    const [, number, digits] = /-(\d+)-(\w+)\.rlp$/.exec(file) ?? [];
    return Number(number) > plan.head.number ? { file, number: Number(number), hash: `0x${digits}` } : [];
  });
}

const listNodes = ({ own, others = [] }: Job): NamedNode[] => [own ?? [], others].flat();

/** The nodes that have this block, those that have another of that number, and the failures of those that may. */
async function compareBlock(nodes: readonly NamedNode[], { number, hash }: BlockRef) {
  const { values, failures } = await readEach(nodes, async (node) => ({ node, shown: await askHash(node, number) }));
  const select = (isSame: boolean): NamedNode[] =>
    values.filter(({ shown }) => shown?.startsWith(hash) === isSame).map(({ node }) => node);
  return { holders: select(true), rivals: select(false), failures };
}

/** Whether the own node has every saved block, or gets it from a network that has gone on from there. */
export async function checkSavedBlocks(job: Job, last: BlockRef): Promise<StepCheck> {
  for (const end of (await listSavedEnds(job)).filter(({ number }) => number > last.number)) {
    const { holders } = await compareBlock(listNodes(job), end);
    if (holders.some((node) => node === job.own) || (holders.length > 0 && (await isRunning(job, last)))) continue;
    return notDone(`${end.file} has blocks after ${last.number}`);
  }
  return DONE;
}

/** Like `checkSavedBlocks`, and also for the blocks of the other nodes in a halted network. */
export async function checkSurvivingBlocks(job: Job, last: BlockRef): Promise<StepCheck> {
  const { values: heights, failures } = await readEach(job.others ?? [], askHeight);
  const top = Math.max(-1, ...heights.map((height) => height ?? -1));
  const isBehind = top > Math.max(last.number, await readHeight(job.own));
  const isHalted = (isBehind || failures.length > 0) && !(await isRunning(job, last));
  if (isBehind && isHalted) return notDone(`a survivor has block ${top}, and the restored node only ${last.number}`);

  const saved = await checkSavedBlocks(job, last);
  return saved.state === 'done' && isHalted ? passUnlessUnread(failures) : saved;
}

/** Backups go on during a recovery, so the vault may have got blocks from a node that is down again. */
export async function checkBackedUpBlocks(job: Job, last: BlockRef): Promise<StepCheck> {
  const { vault, plan, options } = job;
  if (vault === undefined || plan.earlierBranch === true || options?.accept?.includes('newer-copy') === true)
    return DONE;
  const current = getCurrentName(job.ctx, plan.node);
  const { head, seq = 0 } = (await findNewestChainManifest(vault, current)) ?? {};
  if (!head || (current === plan.node && seq <= plan.seq) || head.number <= last.number) return DONE;
  return (await compareBlock(listNodes(job), head)).holders.length > 0
    ? DONE
    : notDone(`the vault has block ${head.number} by now, and no node that answers has it`);
}

/** Compares the nodes with the saved blocks, and with each other. Only a node that is absent is left out. */
export async function checkOneBranch(job: Job, last: BlockRef): Promise<StepCheck> {
  const nodes = listNodes(job);
  const unread: LedgerholdError[] = [];
  for (const end of await listSavedEnds(job)) {
    const isOther = end.number === last.number && !last.hash.startsWith(end.hash);
    const { rivals, failures } = await compareBlock(nodes, end);
    const rival = isOther ? job.paths.datadir : rivals[0]?.name;
    if (rival !== undefined) return notDone(`${rival} has another block ${end.number} than ${end.file}`);
    unread.push(...failures);
  }

  const heads = await readEach(nodes, async (named) => {
    const head = await askHeight(named);
    if (head === undefined) return [];

    const fetchHashes = (numbers: readonly number[]) => Promise.all(numbers.map((number) => askHash(named, number)));
    const node = { ...(await named.open()), name: named.name, fetchHashes, fetchFinalized: async () => undefined };
    return [{ head, node }];
  });
  const { split, failures } = await findSplit(heads.values.flat());
  if (split !== undefined) return notDone(describeSplit(split));
  return passUnlessUnread([...unread, ...heads.failures, ...failures]);
}
