import { createReadStream } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { BlockFile, BlockRef } from '#core/chain/chain.ts';
import { getImportStepName } from '#core/chain/recovery-time.ts';
import type { SavedBlocks } from '#core/restore/chain-plan.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { RunStep } from '#features/restore/shared/drill-steps.ts';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { createLastBlockTracker } from '#protocols/ethereum/blocks/last-block.ts';
import { createBlockSplitter } from '#protocols/ethereum/blocks/splitter.ts';
import { verifyRangeFile } from '#protocols/ethereum/export-range.ts';
import { detectNonVotingValidatorSource } from '#protocols/ethereum/restore/import-method.ts';
import { createPrivateTransactionScanner } from '#protocols/ethereum/restore/private-state.ts';
import { isFileContentError } from '#protocols/ethereum/verify-file.ts';
import { createDamagedChainFileError, openChainFile } from '#vault/chain/file.ts';
import { getChainFileKey } from '#vault/layout/layout.ts';
import { ArtifactDamaged, reportIfDamaged } from '#vault/transfer/artifact.ts';
import type { ExpectedHead } from './check-head.ts';
import { type BlockImport, importFile } from './client.ts';
import { updateMark } from './datadir.ts';
import { importRange, type SwitchingImport } from './genesis-switch.ts';
import type { ImportGenesis } from './import-genesis.ts';
import type { ChainRestore, PreparedImport } from './import-job.ts';
import { importIntoRunningClient } from './import-running.ts';
import { notePrivateTransactions } from './private-state.ts';
import { createImportProgress } from './progress.ts';

/**
 * A batch costs a start of the client, and room on the disk. The smallest holds a day of empty 2-second blocks. Later
 * ones are sized for half an hour, because a restore test can store its state only between two.
 */
const BATCH = { minBytes: 64 * 1024 ** 2, maxBytes: 1024 ** 3, milliseconds: 30 * 60_000 };

/** Called while the client is stopped at `head`, and more blocks are to come. */
export type BetweenBatches = (job: PreparedImport, head: ExpectedHead) => Promise<void>;

interface Batch {
  readonly files: readonly BlockFile[];
  readonly saved: SavedBlocks | undefined;
  readonly blockBytes: number;
  /** The first file may also have earlier blocks. */
  readonly first: number;
  readonly last: BlockRef;
}

/** Imports the blocks from `from` on. Resolves to the head that the client should then have, unless a step has failed. */
export async function importBlocks(
  run: SwitchingImport,
  from: number,
  runStep: RunStep,
  betweenBatches?: BetweenBatches,
): Promise<ExpectedHead | undefined> {
  const { job } = run;
  const to = job.target.number;
  const onBlock = createImportProgress({ from, to }, (message) => job.report?.({ type: 'progress', message }));
  let maxBytes = BATCH.minBytes;
  for (let first = from; ;) {
    const batch = chooseBatch(job, first, job.batchBytes ?? maxBytes);
    const { files, blockBytes, last } = batch;
    const began = performance.now();
    const text =
      files.length === 0
        ? 'from a survivor'
        : `${formatCount(files.length, 'file')}, ${formatBytes(blockBytes)} of blocks`;
    const head = await runStep(
      getImportStepName(first, last.number),
      async () => ({ value: await importBatch(run, batch, onBlock), text }),
      { kind: 'load' },
    );
    if (head === undefined || head.number === to) return head;
    const fitting = (blockBytes * BATCH.milliseconds) / (performance.now() - began);
    maxBytes = Math.min(BATCH.maxBytes, Math.max(BATCH.minBytes, fitting));
    first = head.number + 1;
    onBlock(head.number);
    await betweenBatches?.(job, head);
  }
}

function chooseBatch({ records, saved, target }: PreparedImport, first: number, maxBytes: number): Batch {
  const files: BlockFile[] = [];
  let blockBytes = 0;
  for (const record of records.filter(({ end }) => end.number >= first)) {
    const last = files.at(-1)?.end;
    if (last !== undefined && blockBytes + record.file.blockBytes > maxBytes)
      return { files, saved: undefined, blockBytes, first, last };
    files.push(record);
    blockBytes += record.file.blockBytes;
  }
  return { files, saved, blockBytes, first, last: target };
}

/** After a refusal, the rest of the batch is read and verified again for each attempt. */
async function importBatch(run: SwitchingImport, batch: Batch, onBlock: BlockImport['onBlock']): Promise<ExpectedHead> {
  const { job } = run;
  const { number: last, hash } = batch.last;

  let stateRoot: string | undefined;
  await importRange(run, { first: batch.first, last }, async (genesis, first, limit) => {
    const isWhole = first === batch.first && limit === last;
    const part = isWhole ? batch : chooseBatch(job, first, job.batchBytes ?? BATCH.minBytes);
    const blocks = { first, last: Math.min(limit, part.last.number), onBlock };

    stateRoot = await importVerifiedBlocks(job, genesis, part, blocks);
    return blocks.last;
  });
  return { number: last, hash, stateRoot };
}

/** The client gets the blocks only after all of their files were verified. Resolves to the last one's state root. */
async function importVerifiedBlocks(
  job: PreparedImport,
  genesis: ImportGenesis,
  batch: Batch,
  range: Omit<BlockImport, 'file'>,
): Promise<string | undefined> {
  const blocks = { ...range, file: join(job.work, 'blocks.rlp') };
  const chain = { ...job, places: { ...job.places, genesis: genesis.file } };
  const seen = createLastBlockTracker();
  const scanner = createPrivateTransactionScanner(job.client);

  try {
    await writeBatch(job, batch, blocks, [seen, scanner]);
    await notePrivateTransactions(job, scanner);
    if (genesis.method === 'offline') await importFile(chain, blocks);
    else await importIntoRunningClient(chain, blocks, detectNonVotingValidatorSource(genesis.parsed) !== undefined);
  } finally {
    await rm(blocks.file, { force: true });
  }

  await updateMark(job.places.datadir, { reached: range.last });
  return seen.getStateRoot();
}

async function writeBatch(
  job: ChainRestore,
  { files, saved, last: end }: Batch,
  { file: path, first, last }: BlockImport,
  readers: readonly { push(bytes: Uint8Array): void }[],
): Promise<void> {
  await using target = await open(path, 'w', 0o600);
  const skipKnown = createBlockSkipper(first - (files[0]?.start.number ?? saved?.first ?? first));
  const skipWanted = last < end.number ? createBlockSkipper(last - first + 1) : undefined;
  const write = async (chunk: Uint8Array) => {
    job.signal?.throwIfAborted();
    const unknown = skipKnown(chunk);
    const bytes = unknown.subarray(0, unknown.length - (skipWanted?.(unknown).length ?? 0));
    for (const reader of readers) reader.push(bytes);
    await target.writeFile(bytes);
  };
  for (const record of files.filter(({ start }) => start.number <= last)) {
    const file = getChainFileKey(record.node, record.file.name);
    await readVerifiedBlocks(record, job, write).catch((error: unknown) => {
      reportIfDamaged(job.vault, file, error);
      throw error;
    });
    job.vault.onFileCheck?.({ file, outcome: 'whole' });
  }
  // The client checks their seals, and the check of the head their hashes.
  for await (const bytes of saved === undefined ? [] : createReadStream(saved.file)) await write(bytes);
}

/** Returns a function that takes a stream chunk by chunk, and returns the bytes after its first `count` blocks. */
function createBlockSkipper(count: number): (chunk: Uint8Array) => Uint8Array {
  let left = count;
  let unskippedBytes = 0;
  const splitter = createBlockSplitter((_, at, end) => {
    if (left === 0) return;
    left -= 1;
    unskippedBytes -= end - at;
  });
  return (chunk) => {
    if (left === 0) return chunk;
    unskippedBytes += chunk.length;
    splitter.push(chunk);
    return chunk.subarray(left > 0 ? chunk.length : chunk.length - unskippedBytes);
  };
}

/** Passes on the blocks of a file, decompressed. Rejects if the file or its blocks differ from the record. */
async function readVerifiedBlocks(
  { node, file, start, end }: BlockFile,
  { vault }: ChainRestore,
  write: (bytes: Uint8Array) => Promise<void>,
): Promise<void> {
  const { blocks, getStoredDigest } = openChainFile(vault, node, file);
  let readError: unknown;
  async function* teeBlocksToFile(): AsyncGenerator<Uint8Array> {
    try {
      for await (const bytes of blocks) {
        await write(bytes);
        yield bytes;
      }
    } catch (error) {
      readError = error;
      throw error;
    }
  }
  const expected = { start: start.number, end: end.number, parentHash: start.parentHash, endHash: end.hash };
  const key = getChainFileKey(node, file.name);
  await verifyRangeFile(teeBlocksToFile(), expected, await createKeccak256()).catch((error: unknown) => {
    // The verifier wraps a failed decompression, whose error has the file's name and remedy already.
    if (readError instanceof ArtifactDamaged) throw readError;
    if (!isFileContentError(error)) throw error;
    throw createDamagedChainFileError(key, error.message);
  });
  const { size, sha256 } = getStoredDigest();
  if (size !== file.size) throw createDamagedChainFileError(key, `it has ${size} bytes, not ${file.size}`);
  if (sha256 !== file.sha256) throw createDamagedChainFileError(key, 'its SHA-256 is different');
}
