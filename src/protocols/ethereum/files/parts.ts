import { stat } from 'node:fs/promises';
import { type ByteReader, byteReader } from '../../../io/compression/byte-reader.ts';
import { bunzipped } from '../../../io/compression/bzip2.ts';
import { compressionOf, decompressed, MAGIC_BYTES } from '../../../io/compression/decompress.ts';
import { ArchiveDamaged, isTar, TarEntryRefused, tarFiles } from '../../../io/compression/tar.ts';
import { openDecompressed, storedBytes } from '../../../io/decompressed-file.ts';
import { CompressionDamaged } from '../../../io/file-errors.ts';
import type { Keccak } from '../blocks/keccak.ts';
import { ChainFileDamaged } from '../errors.ts';
import type { Compression } from '../report.ts';
import { isDamage } from '../verify-file.ts';
import { areChecksums, type Checksums, hashed, readChecksums } from './checksums.ts';
import { type Form, OtherForm, otherForm } from './other-forms.ts';

/** A file as a person gives it: whole, or cut into pieces by `split` and its like. */
export interface GivenFile {
  /** What a person calls it. Of pieces: what their names share. */
  readonly name: string;
  /** The path of the file, or of each piece in order. */
  readonly pieces: readonly string[];
}

/** Blocks in a file as a person has it: the whole file, or a file in a tar archive. */
export interface Part {
  /** Of a file in an archive: `archive.tar/file`. */
  readonly name: string;
  readonly compression: Compression;
  /** As `geth export` writes them. Read them to their end before you ask for the next part. */
  readonly blocks: AsyncIterable<Uint8Array>;
  /** Of a file in an archive, after its blocks. Undefined if they were not read to their end. */
  readonly sha256?: () => string | undefined;
}

/** Enough to know every form. */
const HEAD_BYTES = 512;

/**
 * The parts of a file, and lists of checksums. First bytes tell compression and form, not names. What is damaged is a part whose
 * blocks fail. Rejects with `OtherForm` and `TarEntryRefused`.
 */
export async function* partsOf(
  stored: AsyncIterable<Uint8Array>,
  name: string,
  keccak: Keccak,
): AsyncGenerator<Part | Checksums> {
  const { compression, content } = await unpacked(stored);
  try {
    if (isTar(await content.look(HEAD_BYTES))) yield* packedParts(content, name, compression, keccak);
    else {
      const found = await contentOf(content, name, keccak);
      yield 'sums' in found ? found : { name, compression, ...found };
    }
  } catch (error) {
    if (!isDamage(error)) throw error;
    yield { name, compression, blocks: failing(error) };
  } finally {
    await content.close();
  }
}

async function* packedParts(
  archive: ByteReader,
  name: string,
  outer: Compression,
  keccak: Keccak,
): AsyncGenerator<Part | Checksums> {
  let count = 0;
  for await (const packed of tarFiles(archive)) {
    const { bytes, sha256 } = hashed(packed.bytes);
    const { compression, content } = await unpacked(bytes);
    const part = `${name}/${packed.name.replace(/^\.\//, '')}`;
    const found = await contentOf(content, part, keccak).catch((error: unknown) => {
      if (error instanceof OtherForm) throw new TarEntryRefused(error.message);
      if (isDamage(error)) return { blocks: failing(error) };
      throw error;
    });
    if ('sums' in found) yield found;
    else {
      yield { name: part, compression: compression === 'none' ? outer : compression, ...found, sha256 };
      count += 1;
    }
    await content.close();
  }
  if (count === 0) throw new ChainFileDamaged('the tar archive has no files');
}

/** The streams, one after the other. */
export async function* joined(streams: readonly AsyncIterable<Uint8Array>[]): AsyncGenerator<Uint8Array> {
  for (const stream of streams) yield* stream;
}

// oxlint-disable-next-line require-yield -- the reader gets the error where it expects bytes
async function* failing(error: unknown): AsyncGenerator<Uint8Array> {
  throw error;
}

async function unpacked(source: AsyncIterable<Uint8Array>): Promise<{ compression: Compression; content: ByteReader }> {
  const stored = byteReader(source, endsEarly);
  const compression = compressionIn(await stored.look(MAGIC_BYTES));
  const bytes =
    compression === 'bzip2' ? bunzipped(withoutEmptyPart(stored.rest())) : decompressed(stored.rest(), compression);
  return { compression, content: byteReader(bytes, endsEarly) };
}

/** A bzip2 stream without content: its header, the mark of its end, and the checksum of nothing. */
const EMPTY_BZIP2 = Buffer.from('17724538509000000000', 'hex');
const BZIP2_HEADER_BYTES = 4;

/** The program `bzip2` reads an empty stream without a word. */
async function* withoutEmptyPart(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let before: Uint8Array = Buffer.of();
  for await (const piece of source) {
    const bytes = Buffer.concat([before, piece]);
    const at = bytes.indexOf(EMPTY_BZIP2, BZIP2_HEADER_BYTES);
    if (at !== -1 && compressionIn(bytes.subarray(at - BZIP2_HEADER_BYTES, at)) === 'bzip2') {
      throw new CompressionDamaged('bzip2: the data has an empty part');
    }
    before = bytes.subarray(-(EMPTY_BZIP2.length + BZIP2_HEADER_BYTES - 1));
    yield piece;
  }
}

const endsEarly = (offset: number, within: string): Error =>
  new ArchiveDamaged(`the tar archive ends after ${offset} bytes, inside ${within}`);

const compressionIn = (head: Buffer): Compression =>
  /^BZh[1-9]/.test(head.toString('latin1')) ? 'bzip2' : compressionOf(head);

async function contentOf(content: ByteReader, name: string, keccak: Keccak): Promise<Pick<Part, 'blocks'> | Checksums> {
  const head = await content.look(HEAD_BYTES);
  if (areChecksums(head)) return readChecksums(content, name);
  if (head.toString('hex', 0, ERA_MAGIC.length / 2) === ERA_MAGIC) {
    if (isBeacon(head)) throw new OtherForm(name, BEACON);
    // Loaded only if needed: it has a native library.
    const { eraBlocks } = await import('./era-blocks.ts');
    const blocks = eraBlocks(content.rest(), keccak, name);
    return { blocks: beginsWithHeader(head) ? blocks : begun(await blocks.next(), blocks) };
  }
  const other = isTar(head) ? { is: 'a tar archive in another one', remedy: '' } : otherForm(head);
  if (other !== undefined) throw new OtherForm(name, other);
  return { blocks: content.rest() };
}

/** The first record of every archive. */
const ERA_MAGIC = '6532000000000000';

/** The second record of an `era` file has a block of the beacon chain. */
const isBeacon = (head: Buffer): boolean => head.length >= 10 && head.readUInt16LE(8) === 1;
const BEACON: Form = {
  is: 'an era archive of the beacon chain',
  remedy: 'Give the era1 or ere archives of the same network: they have its blocks.',
};

/** Else another form is likely, which is found before the first block. */
const beginsWithHeader = (head: Buffer): boolean => head.length >= 10 && head.readUInt16LE(8) === 3;

/** A stream whose first item was read already. */
async function* begun<T>(first: IteratorResult<T, void>, rest: AsyncGenerator<T, void>): AsyncGenerator<T> {
  if (first.done !== true) yield first.value;
  yield* rest;
}

/**
 * The list of checksums in a file; undefined if it has blocks. Reads only their beginning. Rejects with `OtherForm` if the file,
 * or its decompressed content, has neither.
 */
export async function checksumsIn({ name, pieces }: GivenFile, keccak: Keccak): Promise<Checksums | undefined> {
  for (const piece of pieces) await refuseUnreadable(piece, name);
  for await (const part of partsOf(joined(pieces.map((piece) => storedBytes(piece, () => {}))), name, keccak)) {
    return 'sums' in part && part.name === name ? part : undefined;
  }
  return undefined;
}

/** A block begins with its header, and this with the parent's hash. Both have more than 255 bytes. */
const BLOCK = /^f(?:9.{4}|a.{6}|b.{8})f9.{4}a0/;

/** Whether a file begins as one with blocks does, and not in the middle of something. */
export async function beginsFile(file: string, name: string): Promise<boolean> {
  await refuseUnreadable(file, name);
  const content = byteReader(
    storedBytes(file, () => {}),
    endsEarly,
  );
  const head = await content.look(HEAD_BYTES);
  await content.close();
  const digits = head.toString('hex');
  return compressionIn(head) !== 'none' || isTar(head) || digits.startsWith(ERA_MAGIC) || BLOCK.test(digits);
}

async function refuseUnreadable(file: string, name: string): Promise<void> {
  await refuseOtherKind(file, name);
  // Rejects if the file cannot be opened.
  await openDecompressed(file);
}

/** Each file is read more than once, so it must be a regular file. A missing file is reported when it is opened. */
async function refuseOtherKind(file: string, name: string): Promise<void> {
  const stats = await stat(file).catch(() => undefined);
  if (stats === undefined || stats.isFile()) return;
  throw new OtherForm(
    name,
    stats.isDirectory()
      ? { is: 'a folder in a folder', remedy: 'Give the files in it: FILE/*' }
      : { is: 'a pipe or a device', remedy: 'Write its content to a file first.' },
  );
}
