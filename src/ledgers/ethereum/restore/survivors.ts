import { type BlockFile, getEndBlock } from '#core/chain/chain.ts';
import { LedgerholdError, tryRead } from '#core/errors.ts';
import type { Survivor } from '#core/restore/chain-plan.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { LiveNode } from '#protocols/ethereum/restore/live-node.ts';
import { findStoredBlockHash } from '#vault/chain/replaced-blocks.ts';

/** The part of a node or a history that a comparison needs. */
export type BlockHashSource = Pick<LiveNode, 'readHead' | 'readHash'>;

/** Gives access to the head and block hashes of a backed-up chain. `records` must be in order, from genesis on. */
export function openHistoryBranch(vault: Vault, records: readonly BlockFile[]): BlockHashSource {
  return {
    readHead: async () => getEndBlock(records.at(-1))?.number ?? 0,
    readHash: (number) => findStoredBlockHash(vault, records, number),
  };
}

/** Bounds the doubling step of the search for the highest block. No chain has this many blocks. */
const MAX_STEP = 2 ** 32;

/**
 * After a crash, geth and GoQuorum go back to the last block whose state was saved, and call that their newest. They
 * keep the later blocks, and return them by number.
 */
async function findHighestStoredBlockNumber(branch: BlockHashSource): Promise<number> {
  const hasBlock = async (blockNumber: number) => (await branch.readHash(blockNumber)) !== undefined;
  let last = await branch.readHead();
  let step = 1;
  for (; step < MAX_STEP && (await hasBlock(last + step)); step *= 2) last += step;
  for (step /= 2; step >= 1; step /= 2) if (await hasBlock(last + step)) last += step;
  return last;
}

/** Compares a node or a copy with the blocks to restore. If it cannot be read, its state is `unknown`. */
export async function compareSurvivorWithBackup(
  { name, kind }: Pick<Survivor, 'name' | 'kind'>,
  openSurvivorBranch: () => Promise<BlockHashSource>,
  backupBranch: BlockHashSource,
): Promise<Survivor> {
  try {
    const other = await openSurvivorBranch();
    const head = await findHighestStoredBlockNumber(other);
    // Reads the head that the node reports only after the search, because a running chain may have grown meanwhile.
    const shown = await other.readHead();
    const end = await backupBranch.readHead();
    const hidden = shown < head ? `; as after a crash, it shows only the blocks up to ${shown}` : '';
    const buildSurvivor = (state: Survivor['state'], description: string): Survivor => {
      return { name, kind, state, head, ...(shown < head && { shown }), text: `${name} ${description}${hidden}` };
    };
    const shared = Math.min(head, end);
    for (const number of [0, shared]) {
      const hash = await other.readHash(number);
      if (hash === undefined) return buildSurvivor('unknown', `is at block ${head}, but does not show block ${number}`);
      if (hash === (await backupBranch.readHash(number))) continue;
      return number === 0
        ? buildSurvivor('other-chain', 'is on another chain: its block 0 differs')
        : buildSurvivor('other-branch', `is at block ${head} of another branch: its block ${number} differs`);
    }
    if (head === end) return buildSurvivor('same', `is at block ${head}, like the backup`);
    return head > end
      ? buildSurvivor('ahead', `is at block ${head}, ${head - end} ahead of the backup`)
      : buildSurvivor('behind', `is at block ${head}, ${end - head} behind the backup`);
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return {
      name,
      kind,
      state: 'unknown',
      text: `${name} was not compared, and may have newer blocks: ${error.message}`,
    };
  }
}

/**
 * Nodes and copies that are ahead of the backup may have forked from each other since. Marks those that are not on
 * the same branch as the one with the highest block. The callback takes an index into `survivors`.
 */
export async function markSurvivorsOffHighestBranch(
  survivors: readonly Survivor[],
  openSurvivorBranch: (index: number) => Promise<BlockHashSource> | undefined,
): Promise<Survivor[]> {
  const [highest] = survivors
    .filter(({ state }) => state === 'ahead')
    .toSorted((a, b) => (b.head ?? 0) - (a.head ?? 0));
  const readHash = async (survivor: Survivor, blockNumber: number) =>
    (await openSurvivorBranch(survivors.indexOf(survivor)))?.readHash(blockNumber);
  return mapConcurrent(survivors, async (each): Promise<Survivor> => {
    const { name, state, head = 0 } = each;
    if (highest === undefined || each === highest || state !== 'ahead') return each;

    const read = await tryRead(() => Promise.all([readHash(each, head), readHash(highest, head)]));
    if (read.failure !== undefined)
      return {
        ...each,
        text: `${each.text}; its branch was not compared with ${highest.name}: ${read.failure.message}`,
      };

    const [own, other] = read.value;
    if (own === undefined || other === undefined || own === other) return each;
    const text = `${name} and ${highest.name} are both ahead of the backup, on different branches: their block ${head} differs`;
    return { ...each, state: 'other-branch', text };
  });
}
