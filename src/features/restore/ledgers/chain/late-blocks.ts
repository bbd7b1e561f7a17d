import { dirname } from 'node:path';
import type { BlockRef } from '../../../../core/chain/chain.ts';
import { describeSplit } from '../../../../core/chain/observations.ts';
import { DONE, notDone, type StepCheck } from '../../../../core/restore/steps.ts';
import { findSplit } from '../../../../protocols/ethereum/nodes/split.ts';
import { ignoreNodeError } from '../../../../protocols/shared/answers.ts';
import { findNewestChainManifest } from '../../../../vault/chain/newest-history.ts';
import type { Job } from './job.ts';
import { isRunning, readHeight, readTopHeight, tryOpen } from './network.ts';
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

/** For each node, whether its block of that number is this one. Undefined if it has none, or does not answer. */
const compareBlock = (nodes: readonly Job['own'][], { number, hash }: BlockRef): Promise<(boolean | undefined)[]> =>
  Promise.all(
    nodes.map(async (node) => {
      const live = await tryOpen(node);
      return live && (await ignoreNodeError(live.readHash(number)))?.startsWith(hash);
    }),
  );

/** Whether the own node has every saved block, or gets it from a network that has gone on from there. */
export async function checkSavedBlocks(job: Job, last: BlockRef): Promise<StepCheck> {
  for (const end of (await listSavedEnds(job)).filter(({ number }) => number > last.number)) {
    const [hasOwn, ...ofOthers] = await compareBlock([job.own, ...(job.others ?? [])], end);
    if (hasOwn === true || (ofOthers.includes(true) && (await isRunning(job, last)))) continue;
    return notDone(`${end.file} has blocks after ${last.number}`);
  }
  return DONE;
}

/** Like `checkSavedBlocks`, and also for the blocks of the nodes that answer in a halted network. */
export async function checkSurvivingBlocks(job: Job, last: BlockRef): Promise<StepCheck> {
  const top = await readTopHeight(job.others ?? []);
  if (top > Math.max(last.number, await readHeight(job.own)) && !(await isRunning(job, last)))
    return notDone(`a survivor has block ${top}, and the restored node only ${last.number}`);
  return checkSavedBlocks(job, last);
}

/** Backups go on during a recovery, so the vault may have got blocks from a node that is down again. */
export async function checkBackedUpBlocks(job: Job, last: BlockRef): Promise<StepCheck> {
  const { vault, plan, options } = job;
  if (vault === undefined || plan.earlierBranch === true || options?.accept?.includes('newer-copy') === true)
    return DONE;
  const { head, seq = 0 } = (await findNewestChainManifest(vault, plan.node)) ?? {};
  if (!head || seq <= plan.seq || head.number <= last.number) return DONE;
  return (await compareBlock(listNodes(job), head)).includes(true)
    ? DONE
    : notDone(`the vault has block ${head.number} by now, and no node that answers has it`);
}

/** Compares the nodes that answer with the saved blocks, and with each other. */
export async function checkOneBranch(job: Job, last: BlockRef): Promise<StepCheck> {
  const nodes = listNodes(job);
  for (const end of await listSavedEnds(job)) {
    const isOther = end.number === last.number && !last.hash.startsWith(end.hash);
    const rival = isOther ? job.paths.datadir : nodes[(await compareBlock(nodes, end)).indexOf(false)]?.name;
    if (rival !== undefined) return notDone(`${rival} has another block ${end.number} than ${end.file}`);
  }
  const heads = nodes.map(async (named) => {
    const [live, head] = await Promise.all([tryOpen(named), readHeight(named)]);
    if (live === undefined || head < 0) return [];
    const fetchHashes = (numbers: readonly number[]) => Promise.all(numbers.map((number) => live.readHash(number)));
    return [{ head, node: { ...live, name: named.name, fetchHashes, fetchFinalized: async () => undefined } }];
  });
  const split = await findSplit((await Promise.all(heads)).flat());
  return split === undefined ? DONE : notDone(describeSplit(split));
}
