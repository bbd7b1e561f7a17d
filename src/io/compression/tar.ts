import { defineError } from '../../core/errors.ts';
import type { ByteReader } from './byte-reader.ts';

/** A tar archive is incomplete, has changed, or is followed by other bytes. */
export const ArchiveDamaged = defineError('ArchiveDamaged', 'violation', (what: string) => [
  what,
  'Use another copy of the archive.',
]);

/** An archive has an entry that is neither a file nor a folder, or carries unexpected metadata. */
export const TarEntryRefused = defineError('TarEntryRefused', 'usage', (what: string) => [
  what,
  'Unpack the archive into an empty folder, look at what is in it, and give the files of blocks.',
]);

interface TarFile {
  readonly name: string;
  readonly bytes: AsyncGenerator<Uint8Array>;
}

const BLOCK_BYTES = 512;
const MAX_NAME_BYTES = 64 * 1024;

export const isTar = (head: Buffer): boolean =>
  head.length >= BLOCK_BYTES && head.toString('latin1', 257, 262) === 'ustar';

/**
 * Yields the files in a tar archive (POSIX.1 `pax`, and GNU long names), and rejects any other entry. Libraries skip
 * entries they do not know, which would let bytes hide between the files.
 */
export async function* readTarFiles(input: ByteReader): AsyncGenerator<TarFile> {
  /** Overrides for the next entry, from a preceding `pax` or GNU long-name entry. */
  let next: { name?: string; size?: number } = {};
  for (;;) {
    const at = input.getOffset();
    const head = await input.read(BLOCK_BYTES, 'the header of an entry');
    if (isZero(head)) return assertArchiveEnd(input);
    const { name: headerName, size: headerSize, type } = parseEntryHeader(head, at);
    const { name = headerName, size = headerSize } = next;
    if (type === 'x' || type === 'L') {
      if (size > MAX_NAME_BYTES) throw new TarEntryRefused(`byte ${at}: the name of an entry has ${size} bytes`);
      const text = await input.read(size, 'a name');
      next = {
        ...next,
        ...(type === 'L' ? { name: text.toString().replace(/\0$/, '') } : parsePaxAttributes(text, at)),
      };
    } else {
      assertSafeEntry(name, type, size);
      next = {};
      const bytes = input.readChunks(size, `the file ${name}`);
      const end = input.getOffset() + size;
      if (type === '0') yield { name, bytes };
      // The consumer may have stopped early: wait for any read in flight, then skip the rest of the file.
      await bytes.return(undefined);
      for await (const _ of input.readChunks(end - input.getOffset(), `the file ${name}`)) continue;
    }
    const padding = await input.read((BLOCK_BYTES - (size % BLOCK_BYTES)) % BLOCK_BYTES, 'an entry');
    if (!isZero(padding)) throw new ArchiveDamaged(`byte ${at}: unexpected bytes follow the tar entry ${name}`);
  }
}

const isZero = (bytes: Uint8Array): boolean => bytes.every((byte) => byte === 0);

/** A second empty block ends the archive. Only zeros may follow. */
async function assertArchiveEnd(input: ByteReader): Promise<void> {
  const at = input.getOffset();
  await input.peek(BLOCK_BYTES, 'its end');
  while (await input.hasMore()) {
    const rest = await input.peekAtMost(BLOCK_BYTES);
    if (!isZero(rest)) throw new ArchiveDamaged(`byte ${at}: other bytes follow the end of the tar archive`);
    await input.read(rest.length, 'its end');
  }
}

interface Entry {
  readonly name: string;
  readonly size: number;
  readonly type: string;
}

function parseEntryHeader(head: Buffer, at: number): Entry {
  const text = (from: number, length: number) => head.toString('utf8', from, from + length).replace(/\0.*$/s, '');
  const readOctal = (from: number, length: number) => {
    const digits = /^ *([0-7]+)[ \0]*$/.exec(head.toString('latin1', from, from + length))?.[1];
    if (digits === undefined) throw new ArchiveDamaged(`byte ${at}: no tar entry starts here`);
    return Number.parseInt(digits, 8);
  };
  // The checksum is computed with its own field filled with spaces.
  const sum = head.reduce((all, byte, n) => all + (n >= 148 && n < 156 ? 32 : byte), 0);
  if (readOctal(148, 8) !== sum) throw new ArchiveDamaged(`byte ${at}: a tar entry does not match its checksum`);
  // GNU tar stores timestamps where ustar has the path prefix.
  const prefix = head.toString('latin1', 257, 263) === 'ustar\0' ? text(345, 155) : '';
  const type = String.fromCharCode(head.readUInt8(156)).replace('\0', '0');
  // GNU tar writes sizes of 8 GiB and more in binary instead of octal.
  const size = (head.readUInt8(124) & 0x80) === 0 ? readOctal(124, 12) : head.readUIntBE(130, 6);
  return { name: prefix === '' ? text(0, 100) : `${prefix}/${text(0, 100)}`, size, type };
}

/** The `pax` keys allowed besides `path` and `size`. They do not affect the content of a block file. */
const IGNORED_PAX_KEYS = new Set(['mtime', 'atime', 'ctime', 'uid', 'gid', 'uname', 'gname']);

/** Reads lines of `length key=value`. The length is that of the whole line. */
function parsePaxAttributes(bytes: Buffer, at: number): { name?: string; size?: number } {
  const found: { name?: string; size?: number } = {};
  for (let from = 0; from < bytes.length; ) {
    const [start = '', length, key = ''] = /^(\d+) ([^=\n]+)=/.exec(bytes.toString('latin1', from, from + 200)) ?? [];
    const end = from + Number(length);
    if (length === undefined || bytes[end - 1] !== 10)
      throw new ArchiveDamaged(`byte ${at}: a line of a tar entry is damaged`);
    const value = bytes.toString('utf8', from + start.length, end - 1);
    if (key === 'path') found.name = value;
    else if (key === 'size') found.size = Number(value);
    else if (!IGNORED_PAX_KEYS.has(key))
      throw new TarEntryRefused(`byte ${at}: a tar entry has the unsupported attribute "${key}"`);
    from = end;
  }
  return found;
}

const KINDS: Readonly<Record<string, string>> = { 1: 'a link', 2: 'a link' };

function assertSafeEntry(name: string, type: string, size: number): void {
  if (name.startsWith('/') || name.split('/').includes('..')) {
    throw new TarEntryRefused(`the tar archive has ${name}, which points outside of it`);
  }
  if (type === '0' || (type === '5' && size === 0)) return;
  throw new TarEntryRefused(`${name} in the tar archive is ${KINDS[type] ?? 'neither a file nor a folder'}`);
}
