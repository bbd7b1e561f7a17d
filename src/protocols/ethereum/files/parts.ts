import { stat } from 'node:fs/promises';
import { type ByteReader, createByteReader } from '#io/compression/byte-reader.ts';
import { decompressBzip2 } from '#io/compression/bzip2.ts';
import { decompressStream, detectCompression, MAGIC_BYTES } from '#io/compression/decompress.ts';
import { openDecompressed, streamRawFileBytes } from '#io/compression/decompressed-file.ts';
import { ArchiveDamaged, isTar, readTarFiles, TarEntryRefused } from '#io/compression/tar.ts';
import { CompressionDamaged } from '#io/system/file-errors.ts';
import type { Keccak } from '../blocks/keccak.ts';
import { ChainFileDamaged } from '../errors.ts';
import type { ChainFileCompression } from '../report.ts';
import { isFileContentError } from '../verify-file.ts';
import { type Checksums, isChecksumList, readChecksumList, withSha256 } from './checksums.ts';
import { detectUnsupportedFileFormat, type FileFormat, OtherForm } from './other-formats.ts';

/** A file supplied by the user, possibly cut into parts by `split` or a similar tool. */
export interface InputFile {
  /** Display name. For a split file, the common prefix of the parts' names. */
  readonly name: string;
  /** The path of the file, or of each part in order. */
  readonly paths: readonly string[];
}

/** One stream of blocks in an input file: the entire file, or one entry of a tar archive. */
export interface FilePart {
  /** For a tar entry, the name has the form `archive.tar/file`. */
  readonly name: string;
  readonly compression: ChainFileCompression;
  /** Blocks in `geth export` format. Must be fully consumed before the next part is requested. */
  readonly blocks: AsyncIterable<Uint8Array>;
  /** Digest of a tar entry. Returns undefined until its blocks have been fully read. */
  readonly sha256?: () => string | undefined;
}

/** Enough bytes to identify every known file format. */
const HEAD_BYTES = 512;

/**
 * Yields the block streams and checksum lists in a file. Detects compression and format by content, not by name.
 * Damaged input yields a part whose `blocks` throw. Rejects with `OtherForm` or `TarEntryRefused`.
 */
export async function* readFileParts(
  stored: AsyncIterable<Uint8Array>,
  name: string,
  keccak: Keccak,
): AsyncGenerator<FilePart | Checksums> {
  const { compression, content } = await openDecompressedStream(stored);
  try {
    if (isTar(await content.peekAtMost(HEAD_BYTES))) yield* readTarEntries(content, name, compression, keccak);
    else {
      const found = await readBlocksOrChecksums(content, name, keccak);
      yield 'sums' in found ? found : { name, compression, ...found };
    }
  } catch (error) {
    if (!isFileContentError(error)) throw error;
    yield { name, compression, blocks: createFailingStream(error) };
  } finally {
    await content.close();
  }
}

async function* readTarEntries(
  archive: ByteReader,
  name: string,
  archiveCompression: ChainFileCompression,
  keccak: Keccak,
): AsyncGenerator<FilePart | Checksums> {
  let count = 0;
  for await (const packed of readTarFiles(archive)) {
    const { bytes, sha256 } = withSha256(packed.bytes);
    const { compression, content } = await openDecompressedStream(bytes);
    const part = `${name}/${packed.name.replace(/^\.\//, '')}`;
    const found = await readBlocksOrChecksums(content, part, keccak).catch((error: unknown) => {
      if (error instanceof OtherForm) throw new TarEntryRefused(error.message);
      if (isFileContentError(error)) return { blocks: createFailingStream(error) };
      throw error;
    });
    if ('sums' in found) yield found;
    else {
      yield { name: part, compression: compression === 'none' ? archiveCompression : compression, ...found, sha256 };
      count += 1;
    }
    await content.close();
  }
  if (count === 0) throw new ChainFileDamaged('the tar archive has no files');
}

export async function* concatStreams(streams: readonly AsyncIterable<Uint8Array>[]): AsyncGenerator<Uint8Array> {
  for (const stream of streams) yield* stream;
}

// oxlint-disable-next-line require-yield -- the reader gets the error where it expects bytes
async function* createFailingStream(error: unknown): AsyncGenerator<Uint8Array> {
  throw error;
}

async function openDecompressedStream(
  source: AsyncIterable<Uint8Array>,
): Promise<{ compression: ChainFileCompression; content: ByteReader }> {
  const stored = createByteReader(source, createTruncationError);
  const compression = detectBlockFileCompression(await stored.peekAtMost(MAGIC_BYTES));
  const bytes =
    compression === 'bzip2'
      ? decompressBzip2(rejectEmptyBzip2Streams(stored.readRest()))
      : decompressStream(stored.readRest(), compression);
  return { compression, content: createByteReader(bytes, createTruncationError) };
}

/** What follows the header of an empty bzip2 stream: the end-of-stream marker and a zero checksum. */
const EMPTY_BZIP2 = Buffer.from('17724538509000000000', 'hex');
const BZIP2_HEADER_BYTES = 4;

/** The `bzip2` program silently accepts an empty stream, so the check is done here. */
async function* rejectEmptyBzip2Streams(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let before: Uint8Array = Buffer.of();
  for await (const chunk of source) {
    const bytes = Buffer.concat([before, chunk]);
    const at = bytes.indexOf(EMPTY_BZIP2, BZIP2_HEADER_BYTES);
    if (at !== -1 && detectBlockFileCompression(bytes.subarray(at - BZIP2_HEADER_BYTES, at)) === 'bzip2') {
      throw new CompressionDamaged('bzip2: the data has an empty part');
    }
    before = bytes.subarray(-(EMPTY_BZIP2.length + BZIP2_HEADER_BYTES - 1));
    yield chunk;
  }
}

const createTruncationError = (offset: number, truncatedPartLabel: string): Error =>
  new ArchiveDamaged(`the tar archive ends after ${offset} bytes, inside ${truncatedPartLabel}`);

const detectBlockFileCompression = (head: Buffer): ChainFileCompression =>
  /^BZh[1-9]/.test(head.toString('latin1')) ? 'bzip2' : detectCompression(head);

async function readBlocksOrChecksums(
  content: ByteReader,
  name: string,
  keccak: Keccak,
): Promise<Pick<FilePart, 'blocks'> | Checksums> {
  const head = await content.peekAtMost(HEAD_BYTES);
  if (isChecksumList(head)) return readChecksumList(content, name);
  if (head.toString('hex', 0, ERA_MAGIC.length / 2) === ERA_MAGIC) {
    if (isBeaconChainEra(head)) throw new OtherForm(name, BEACON);
    // Imported lazily, because the era reader needs a native library.
    const { readEraBlocks } = await import('./era-blocks.ts');
    const blocks = readEraBlocks(content.readRest(), keccak, name);
    return { blocks: hasLeadingHeaderRecord(head) ? blocks : prependItem(await blocks.next(), blocks) };
  }
  const other = isTar(head) ? { is: 'a tar archive in another one', remedy: '' } : detectUnsupportedFileFormat(head);
  if (other !== undefined) throw new OtherForm(name, other);
  return { blocks: content.readRest() };
}

/** The version record that starts every e2store (era) archive. */
const ERA_MAGIC = '6532000000000000';

/** Whether an e2store file is a beacon chain `era` archive: its second record has type 1, a beacon block. */
const isBeaconChainEra = (head: Buffer): boolean => head.length >= 10 && head.readUInt16LE(8) === 1;
const BEACON: FileFormat = {
  is: 'an era archive of the beacon chain',
  remedy: 'Give the era1 or ere archives of the same network: they have its blocks.',
};

/** Whether an e2store file's second record is a block header (type 3). If not, it is probably not era1 or ere. */
const hasLeadingHeaderRecord = (head: Buffer): boolean => head.length >= 10 && head.readUInt16LE(8) === 3;

/** Puts an item that was already read back in front of the stream. */
async function* prependItem<T>(first: IteratorResult<T, void>, rest: AsyncGenerator<T, void>): AsyncGenerator<T> {
  if (first.done !== true) yield first.value;
  yield* rest;
}

/**
 * Returns the file's checksum list, or undefined if the file contains blocks, of which only the start is read. Rejects
 * with `OtherForm` if the decompressed content is neither.
 */
export async function tryReadChecksumFile({ name, paths }: InputFile, keccak: Keccak): Promise<Checksums | undefined> {
  for (const path of paths) await assertReadable(path, name);
  for await (const part of readFileParts(
    concatStreams(paths.map((path) => streamRawFileBytes(path, () => {}))),
    name,
    keccak,
  )) {
    return 'sums' in part && part.name === name ? part : undefined;
  }
  return undefined;
}

/** Matches a block's start in hex: the RLP prefixes of the block and header (both over 255 bytes) and parent hash. */
const BLOCK = /^f(?:9.{4}|a.{6}|b.{8})f9.{4}a0/;

/** Whether the file starts like a block file or archive, rather than like a later part of a split file. */
export async function startsLikeBlockFileOrArchive(file: string, name: string): Promise<boolean> {
  await assertReadable(file, name);
  const content = createByteReader(
    streamRawFileBytes(file, () => {}),
    createTruncationError,
  );
  const head = await content.peekAtMost(HEAD_BYTES);
  await content.close();
  const digits = head.toString('hex');
  return (
    detectBlockFileCompression(head) !== 'none' || isTar(head) || digits.startsWith(ERA_MAGIC) || BLOCK.test(digits)
  );
}

async function assertReadable(file: string, name: string): Promise<void> {
  await assertRegularFile(file, name);
  // Rejects if the file cannot be opened.
  await openDecompressed(file);
}

/** Each file is read more than once, so it must be a regular file. A missing file is reported when it is opened. */
async function assertRegularFile(file: string, name: string): Promise<void> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- opening the file reports the failure
  const stats = await stat(file).catch(() => undefined);
  if (stats === undefined || stats.isFile()) return;
  throw new OtherForm(
    name,
    stats.isDirectory()
      ? { is: 'a subfolder', remedy: 'Subfolders are not read. Name the block files themselves, such as FOLDER/*.rlp*' }
      : { is: 'a pipe or a device', remedy: 'Write its content to a file first.' },
  );
}
