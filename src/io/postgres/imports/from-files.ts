import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { byteReader } from '../../compression/byte-reader.ts';
import { tarFiles } from '../../compression/tar.ts';
import { type ArchiveHead, readHead, type TocEntry } from '../dumps/archive-toc.ts';
import { INTEGER_BYTES } from '../dumps/fields.ts';
import { fileBytes } from '../dumps/file-bytes.ts';
import { findDataFile } from '../dumps/folder-dump.ts';
import { parseBytes } from '../dumps/parser.ts';
import { CONTENTS } from '../dumps/tar-dump.ts';
import { DumpDamaged, NotADump, UnsupportedDump } from '../errors.ts';
import { beginBlock, CUSTOM_FORMAT, encodeChunks, encodeEnd, encodeInteger, encodePosition } from './custom-format.ts';

/** Converts a dump in the directory format into the custom one. Both have the same table of contents and the same rows. */
export async function* convertFolder(folder: string): AsyncGenerator<Uint8Array, void> {
  const names = await readdir(folder);
  if (!names.includes(CONTENTS)) throw new NotADump(`it is a folder without ${CONTENTS}`);
  const contents = await readAll(fileBytes(join(folder, CONTENTS)));
  const head = parseBytes((input) => readHead(input, 'files'), contents);
  yield convertHead(head, contents);
  for (const entry of head.entries.filter(({ hasData }) => hasData)) {
    const open = (file: string | null) => fileBytes(join(folder, findDataFile({ tag: entry.tag, file }, names)));
    yield beginBlock(entry.id, entry.kind);
    if (entry.kind !== 'BLOBS') {
      yield* encodeChunks(open(entry.file));
      continue;
    }
    for (const [, oid = ''] of (await readAll(open(entry.file))).toString().matchAll(/^(\d+) /gm)) {
      yield encodeInteger(Number(oid));
      yield* encodeChunks(open(`blob_${oid}.dat`));
    }
    yield encodeEnd();
  }
}

/** The same for the tar format. It has the files in the order of their entries, and large objects before their list. */
export async function* convertTar(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const input = byteReader(
    copyPieces(source),
    (offset, within) => new DumpDamaged(`it ends after ${offset} bytes, within ${within}`),
  );
  try {
    if (!(await input.look(CONTENTS.length + 1)).equals(Buffer.from(`${CONTENTS}\0`))) {
      const remedy = 'If it has the folder of a dump, unpack it with `tar -xf`, and give the folder.';
      throw new UnsupportedDump(`it is a tar archive that does not begin with ${CONTENTS}`, remedy);
    }
    let waiting: TocEntry[] = [];
    let isBlockOpen = false;
    for await (const { name, bytes } of tarFiles(input)) {
      const [entry] = waiting;
      if (name === CONTENTS) {
        const contents = await readAll(bytes);
        const head = parseBytes((toc) => readHead(toc, 'files'), contents);
        waiting = head.entries.filter(({ hasData }) => hasData);
        yield convertHead(head, contents);
      } else if (entry !== undefined) {
        const oid = entry.kind === 'BLOBS' ? /^blob_(\d+)\.dat$/.exec(name)?.[1] : undefined;
        const isLast = entry.kind === 'BLOBS' ? name.endsWith('.toc') : name === entry.file;
        if (oid === undefined && !isLast) throw new DumpDamaged(`it has no data of ${entry.tag}`);
        if (!isBlockOpen) yield beginBlock(entry.id, entry.kind);
        isBlockOpen = oid !== undefined;
        if (oid === undefined) waiting.shift();
        else yield encodeInteger(Number(oid));
        if (oid === undefined && entry.kind === 'BLOBS') yield encodeEnd();
        else yield* encodeChunks(bytes);
      }
    }
  } finally {
    await input.close();
  }
}

/** Where the header has the size of a position, the format, and the compression. */
const HEADER = { offsetBytes: 9, format: 10, compression: 11 };

function convertHead({ minor, count, entries }: ArchiveHead, contents: Buffer): Buffer {
  const header = Buffer.from(contents.subarray(0, count.end));
  header.writeUInt8(CUSTOM_FORMAT, HEADER.format);
  header.fill(0, HEADER.compression, HEADER.compression + (minor < 15 ? INTEGER_BYTES : 1));
  // An entry ends with the name of its file here, and with a position there.
  const converted = entries.flatMap(({ at, file, hasData }) => [
    contents.subarray(at.start, at.end - INTEGER_BYTES - (file ?? '').length),
    encodePosition(hasData, header.readUInt8(HEADER.offsetBytes)),
  ]);
  return Buffer.concat([header, ...converted]);
}

/** A piece of a file is valid only until the next one. */
async function* copyPieces(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer, void> {
  for await (const piece of pieces) yield Buffer.from(piece);
}

const readAll = async (pieces: AsyncIterable<Uint8Array>): Promise<Buffer> =>
  Buffer.concat(await Array.fromAsync(copyPieces(pieces)));
