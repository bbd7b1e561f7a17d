import { createReadStream } from 'node:fs';
import { readdir, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { BlockRef } from '#core/chain/chain.ts';
import { getErrorCode, LedgerholdError } from '#core/errors.ts';
import type { SavedBlocks, Survivor } from '#core/restore/chain-plan.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { FileNotWritten } from '#features/shared/system/new-file.ts';
import { succeeds } from '#io/async/succeeds.ts';
import { FileUnreadable, getWriteRemedy } from '#io/system/file-errors.ts';
import { syncFolder, UNFINISHED_SUFFIX } from '#io/system/replace-file.ts';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { ChainBroken } from '#protocols/ethereum/errors.ts';
import { type ExpectedRange, verifyBlockStream, verifyRangeFile } from '#protocols/ethereum/export-range.ts';
import type { LiveNode } from '#protocols/ethereum/restore/live-node.ts';
import type { BlockHashSource } from './survivors.ts';

export interface SaveOptions extends Pick<BaseContext, 'report'> {
  /** The folder of the plan. */
  readonly folder: string;
  /** The chain's name, with which the files' names begin. */
  readonly node: string;
  readonly backup: BlockHashSource;
}

/** Lists the files that earlier plans saved from the restored branch: their survivor may be stopped or gone by now. */
export async function listSavedBlockFiles({ folder, node }: Pick<SaveOptions, 'folder' | 'node'>): Promise<string[]> {
  const names = await readdir(folder).catch((cause: unknown) => {
    if (getErrorCode(cause) === 'ENOENT') return [];
    throw new FileUnreadable(folder, { cause });
  });
  return names
    .filter((name) => /^(.+)-blocks-\d+-\d+-\w{8}\.rlp$/.exec(name)?.[1] === node)
    .map((name) => join(folder, name));
}

/** The name determines the blocks, so a file is only ever replaced by a whole one with the same blocks. */
export const getSavedFileName = (node: string, first: number, last: BlockRef, label = 'blocks'): string =>
  `${node}-${label}-${first}-${last.number}-${last.hash.slice(2, 10)}.rlp`;

/**
 * Saves the blocks that the backup lacks: those of the highest survivor, which include those of the lower ones, and
 * those of every node on another branch. A survivor's text says where its blocks are, or why they could not be read.
 * `sources` are in the order of `compared`. Rejects with `FileNotWritten`.
 */
export async function saveSurvivorBlocks(
  compared: readonly Survivor[],
  sources: readonly { readonly open: () => Promise<LiveNode> }[],
  options: SaveOptions,
): Promise<{ readonly survivors: Survivor[]; readonly saved: SavedBlocks | undefined }> {
  const survivors = [...compared];
  let saved: SavedBlocks | undefined;
  for (const survivor of compared.toSorted((a, b) => (b.head ?? 0) - (a.head ?? 0))) {
    const { state, kind, text } = survivor;
    const isNeeded = state === 'ahead' ? saved === undefined : state === 'other-branch' && kind === 'node';
    const index = compared.indexOf(survivor);
    const source = sources[index];
    if (!isNeeded || source === undefined) continue;
    try {
      const blocks = await saveBlocks(survivor, await source.open(), options);
      const note = `its blocks from ${blocks.first} on are saved in ${blocks.file}`;
      if (blocks.file !== survivor.name) survivors[index] = { ...survivor, text: `${text}; ${note}` };
      if (state === 'ahead') saved = blocks;
    } catch (error) {
      if (!(error instanceof LedgerholdError) || error instanceof FileNotWritten) throw error;
      survivors[index] = { ...survivor, text: `${text}; its blocks could not be saved: ${error.message}` };
    }
  }
  return { survivors, saved };
}

async function saveBlocks(
  { name, state, head: end = 0 }: Survivor,
  source: LiveNode,
  { folder, node, backup, report }: SaveOptions,
): Promise<SavedBlocks> {
  const start = state === 'ahead' ? (await backup.readHead()) + 1 : await findFirstOwnBlock(source, end, backup);
  const endHash = await source.readHash(end);
  if (endHash === undefined) throw new ChainBroken(`${name} has dropped block ${end}`);
  const range = { start, end, parentHash: await backup.readHash(start - 1), endHash };
  const label = state === 'ahead' ? 'blocks' : 'other-branch';
  const file = join(folder, getSavedFileName(node, start, { number: end, hash: endHash }, label));
  if (!(await hasBlocks(file, range))) {
    report({ type: 'detail', message: `saving blocks ${start} to ${end} of ${name}, which the backup lacks` });
    await writeBlocks(file, verifyBlockStream(source.streamBlocks(start, end), range, await createKeccak256()).bytes);
  }
  return { file, first: start, last: { number: end, hash: endHash } };
}

/** Binary search: a branch that has one of the backup's blocks has all before it. */
async function findFirstOwnBlock(branch: BlockHashSource, head: number, backup: BlockHashSource): Promise<number> {
  let shared = 0;
  let own = Math.min(head, await backup.readHead()) + 1;
  while (own - shared > 1) {
    const middle = Math.floor((shared + own) / 2);
    if ((await branch.readHash(middle)) === (await backup.readHash(middle))) shared = middle;
    else own = middle;
  }
  return own;
}

const hasBlocks = async (file: string, range: ExpectedRange): Promise<boolean> => {
  const keccak = await createKeccak256();
  return succeeds(verifyRangeFile(createReadStream(file), range, keccak));
};

/** The file is readable by all, because the client may run as another user. Blocks have no private payloads. */
async function writeBlocks(file: string, blocks: AsyncIterable<Uint8Array>): Promise<void> {
  const unfinished = `${file}${UNFINISHED_SUFFIX}`;
  try {
    await writeFile(unfinished, blocks, { flush: true });
    await rename(unfinished, file);
    await syncFolder(dirname(file));
  } catch (cause) {
    await rm(unfinished, { force: true }).catch(() => {});
    if (cause instanceof LedgerholdError || typeof getErrorCode(cause) !== 'string') throw cause;
    throw new FileNotWritten(`${file} cannot be written`, getWriteRemedy(cause, 'Name another folder with --out.'), {
      cause,
    });
  }
}
