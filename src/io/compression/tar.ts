import { defineError } from '#core/errors.ts';
import type { ByteReader } from './byte-reader.ts';
import { computeTarChecksum, countTarPadding, parseTarHeader, TAR_BLOCK_BYTES, type TarHeader } from './tar-header.ts';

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

const MAX_NAME_BYTES = 64 * 1024;

export const isTar = (head: Buffer): boolean =>
  head.length >= TAR_BLOCK_BYTES && head.toString('latin1', 257, 262) === 'ustar';

/**
 * Yields the files in a tar archive (POSIX.1 `pax`, and GNU long names), and rejects any other entry. Libraries skip
 * entries they do not know, which would let bytes hide between the files.
 */
export async function* readTarFiles(input: ByteReader): AsyncGenerator<TarFile> {
  /** Overrides for the next entry, from a preceding `pax` or GNU long-name entry. */
  let next: { name?: string; size?: number } = {};
  for (;;) {
    const at = input.getOffset();
    const head = await input.read(TAR_BLOCK_BYTES, 'the header of an entry');
    if (isAllZeroBytes(head)) return assertArchiveEnd(input);
    const { path: headerName, size: headerSize, type } = requireTarHeader(head, at);
    const { name = headerName, size = headerSize } = next;
    if (type === 'x' || type === 'L') {
      if (size > MAX_NAME_BYTES) throw new TarEntryRefused(`byte ${at}: the name of an entry has ${size} bytes`);
      const text = await input.read(size, 'a name');
      next = {
        ...next,
        ...(type === 'L' ? { name: text.toString().replace(/\0$/, '') } : parsePaxAttributes(text, at)),
      };
    } else {
      assertRelativeFileOrFolder(name, type, size);
      next = {};
      const bytes = input.readChunks(size, `the file ${name}`);
      const end = input.getOffset() + size;
      if (type === '0') yield { name, bytes };
      // The consumer may have stopped early: wait for any read in flight, then skip the rest of the file.
      await bytes.return(undefined);
      for await (const _ of input.readChunks(end - input.getOffset(), `the file ${name}`)) continue;
    }
    const padding = await input.read(countTarPadding(size), 'an entry');
    if (!isAllZeroBytes(padding)) throw new ArchiveDamaged(`byte ${at}: unexpected bytes follow the tar entry ${name}`);
  }
}

const isAllZeroBytes = (bytes: Uint8Array): boolean => bytes.every((byte) => byte === 0);

/** A second empty block ends the archive. Only zeros may follow. */
async function assertArchiveEnd(input: ByteReader): Promise<void> {
  const at = input.getOffset();
  await input.peek(TAR_BLOCK_BYTES, 'its end');
  while (await input.hasMore()) {
    const rest = await input.peekAtMost(TAR_BLOCK_BYTES);
    if (!isAllZeroBytes(rest)) throw new ArchiveDamaged(`byte ${at}: other bytes follow the end of the tar archive`);
    await input.read(rest.length, 'its end');
  }
}

/** Accepts only a well-formed header that matches its checksum. */
function requireTarHeader(head: Buffer, archiveOffset: number): TarHeader {
  const header = parseTarHeader(head);
  const createMalformedError = () => new ArchiveDamaged(`byte ${archiveOffset}: no tar entry starts here`);
  if (Number.isNaN(header.checksum)) throw createMalformedError();
  if (header.checksum !== computeTarChecksum(head))
    throw new ArchiveDamaged(`byte ${archiveOffset}: a tar entry does not match its checksum`);
  if (Number.isNaN(header.size)) throw createMalformedError();
  return { ...header, type: header.type || '0' };
}

/** The `pax` keys allowed besides `path` and `size`. They are ignored: they do not affect a file's content. */
const IGNORED_PAX_KEYS = new Set(['mtime', 'atime', 'ctime', 'uid', 'gid', 'uname', 'gname']);

/** Reads lines of `length key=value`. The length is that of the whole line. */
function parsePaxAttributes(bytes: Buffer, archiveOffset: number): { name?: string; size?: number } {
  const found: { name?: string; size?: number } = {};
  for (let from = 0; from < bytes.length;) {
    const [start = '', length, key = ''] = /^(\d+) ([^=\n]+)=/.exec(bytes.toString('latin1', from, from + 200)) ?? [];
    const end = from + Number(length);
    const value = bytes.toString('utf8', from + start.length, end - 1);
    const isWhole = Number(length) > start.length && bytes[end - 1] === 10;
    if (!isWhole || (key === 'size' && !/^\d{1,15}$/.test(value)))
      throw new ArchiveDamaged(`byte ${archiveOffset}: a line of a tar entry is damaged`);
    if (key === 'path') found.name = value;
    else if (key === 'size') found.size = Number(value);
    else if (!IGNORED_PAX_KEYS.has(key))
      throw new TarEntryRefused(`byte ${archiveOffset}: a tar entry has the unsupported attribute "${key}"`);
    from = end;
  }
  return found;
}

const KINDS: Readonly<Record<string, string>> = { 1: 'a link', 2: 'a link' };

function assertRelativeFileOrFolder(name: string, tarTypeFlag: string, size: number): void {
  if (name.startsWith('/') || name.split('/').includes('..')) {
    throw new TarEntryRefused(`the tar archive has ${name}, which points outside of it`);
  }
  if (tarTypeFlag === '0' || (tarTypeFlag === '5' && size === 0)) return;
  throw new TarEntryRefused(`${name} in the tar archive is ${KINDS[tarTypeFlag] ?? 'neither a file nor a folder'}`);
}
