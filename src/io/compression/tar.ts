import { defineError } from '../../core/errors.ts';
import type { ByteReader } from './byte-reader.ts';

/** A tar archive is incomplete, has changed, or is followed by other bytes. */
export const ArchiveDamaged = defineError('ArchiveDamaged', 'violation', (what: string) => [
  what,
  'Use another copy of the archive.',
]);

/** An archive has something else than files and folders, or hides something beside them. */
export const TarEntryRefused = defineError('TarEntryRefused', 'usage', (what: string) => [
  what,
  'Unpack the archive into an empty folder, look at what is in it, and give the files of blocks.',
]);

interface TarFile {
  readonly name: string;
  readonly bytes: AsyncGenerator<Uint8Array>;
}

const BLOCK_BYTES = 512;
const MOST_NAME_BYTES = 64 * 1024;

export const isTar = (head: Buffer): boolean =>
  head.length >= BLOCK_BYTES && head.toString('latin1', 257, 262) === 'ustar';

/**
 * The files in a tar archive (POSIX.1 `pax`, and the long names of GNU tar). Libraries skip what they do not know, so that
 * bytes could hide between the files; here everything else is refused.
 */
export async function* tarFiles(input: ByteReader): AsyncGenerator<TarFile> {
  /** From an entry that describes the next one. */
  let next: { name?: string; size?: number } = {};
  for (;;) {
    const at = input.offset();
    const head = await input.read(BLOCK_BYTES, 'the head of an entry');
    if (isZero(head)) return assertEnd(input);
    const { name: short, size: own, type } = entryOf(head, at);
    const { name = short, size = own } = next;
    if (type === 'x' || type === 'L') {
      if (size > MOST_NAME_BYTES) throw new TarEntryRefused(`byte ${at}: the name of an entry has ${size} bytes`);
      const text = await input.read(size, 'a name');
      next = { ...next, ...(type === 'L' ? { name: text.toString().replace(/\0$/, '') } : attributesOf(text, at)) };
    } else {
      assertHarmless(name, type, size);
      next = {};
      const [bytes, end] = [input.take(size, `the file ${name}`), input.offset() + size];
      if (type === '0') yield { name, bytes };
      // Waits for a piece that is on its way to a reader that has ended.
      await bytes.return(undefined);
      for await (const _ of input.take(end - input.offset(), `the file ${name}`)) continue;
    }
    const padding = await input.read((BLOCK_BYTES - (size % BLOCK_BYTES)) % BLOCK_BYTES, 'an entry');
    if (!isZero(padding)) throw new ArchiveDamaged(`byte ${at}: bytes hide behind the tar entry ${name}`);
  }
}

const isZero = (bytes: Uint8Array): boolean => bytes.every((byte) => byte === 0);

/** A second empty block ends the archive. Only zeros may follow. */
async function assertEnd(input: ByteReader): Promise<void> {
  const at = input.offset();
  await input.peek(BLOCK_BYTES, 'its end');
  while (await input.any()) {
    const rest = await input.look(BLOCK_BYTES);
    if (!isZero(rest)) throw new ArchiveDamaged(`byte ${at}: other bytes follow the end of the tar archive`);
    await input.read(rest.length, 'its end');
  }
}

interface Entry {
  readonly name: string;
  readonly size: number;
  readonly type: string;
}

function entryOf(head: Buffer, at: number): Entry {
  const text = (from: number, length: number) => head.toString('utf8', from, from + length).replace(/\0.*$/s, '');
  const number = (from: number, length: number) => {
    const digits = /^ *([0-7]+)[ \0]*$/.exec(head.toString('latin1', from, from + length))?.[1];
    if (digits === undefined) throw new ArchiveDamaged(`byte ${at}: no tar entry starts here`);
    return Number.parseInt(digits, 8);
  };
  // The checksum counts itself as spaces.
  const sum = head.reduce((all, byte, n) => all + (n >= 148 && n < 156 ? 32 : byte), 0);
  if (number(148, 8) !== sum) throw new ArchiveDamaged(`byte ${at}: a tar entry does not match its checksum`);
  // GNU tar has times in the place of the prefix.
  const prefix = head.toString('latin1', 257, 263) === 'ustar\0' ? text(345, 155) : '';
  const type = String.fromCharCode(head.readUInt8(156)).replace('\0', '0');
  // GNU tar writes sizes from 8 GiB on as bytes.
  const size = (head.readUInt8(124) & 0x80) === 0 ? number(124, 12) : head.readUIntBE(130, 6);
  return { name: prefix === '' ? text(0, 100) : `${prefix}/${text(0, 100)}`, size, type };
}

/** What may stand in a `pax` entry: names, and labels that no file of blocks depends on. */
const LABELS = new Set(['mtime', 'atime', 'ctime', 'uid', 'gid', 'uname', 'gname']);

/** Reads lines of `length key=value`. The length is that of the whole line. */
function attributesOf(bytes: Buffer, at: number): { name?: string; size?: number } {
  const found: { name?: string; size?: number } = {};
  for (let from = 0; from < bytes.length; ) {
    const [start = '', length, key = ''] = /^(\d+) ([^=\n]+)=/.exec(bytes.toString('latin1', from, from + 200)) ?? [];
    const end = from + Number(length);
    if (length === undefined || bytes[end - 1] !== 10)
      throw new ArchiveDamaged(`byte ${at}: a line of a tar entry is damaged`);
    const value = bytes.toString('utf8', from + start.length, end - 1);
    if (key === 'path') found.name = value;
    else if (key === 'size') found.size = Number(value);
    else if (!LABELS.has(key)) throw new TarEntryRefused(`byte ${at}: a tar entry carries "${key}" beside its file`);
    from = end;
  }
  return found;
}

const KINDS: Readonly<Record<string, string>> = { 1: 'a link', 2: 'a link' };

function assertHarmless(name: string, type: string, size: number): void {
  if (name.startsWith('/') || name.split('/').includes('..')) {
    throw new TarEntryRefused(`the tar archive has ${name}, which lies outside of it`);
  }
  if (type === '0' || (type === '5' && size === 0)) return;
  throw new TarEntryRefused(`${name} in the tar archive is ${KINDS[type] ?? 'neither a file nor a folder'}`);
}
