import { DumpDamaged, UnsupportedDump } from '../errors.ts';

const LZ4 = '\x04"M\x18';

/** Reversible conversions of a dump: the pattern of its first bytes, what was done to it, and how to undo that. */
const CONVERSIONS: readonly (readonly [RegExp, why: string, remedy: string])[] = [
  [new RegExp(`^${LZ4}`), 'it is compressed by lz4', 'Unpack it with `lz4 -d`.'],
  [/^BZh\d/, 'it is compressed by bzip2', 'Unpack it with `bunzip2`.'],
  [/^\s*--\s*\r\n/, 'it has Windows line endings', 'Convert it with `dos2unix`.'],
  [/^\xef\xbb\xbf\s*--/, 'it begins with a byte order mark', 'Convert it with `dos2unix`.'],
  [/^\xff\xfe-.-/s, 'it is in UTF-16, as PowerShell writes it after `>`', 'Convert it with `dos2unix`.'],
];

/** A binary archive behind a byte order mark: it was re-encoded as text, which cannot be undone. */
const ARCHIVE_AS_TEXT = /^(?:\xff\xfeP.G.D.M.P|\xef\xbb\xbfPGDMP)/s;

/** Throws `UnsupportedDump` for a dump that was converted reversibly, and `DumpDamaged` if irreversibly. */
export function assertNotConverted(firstBytes: Buffer): void {
  const head = firstBytes.toString('latin1');
  if (ARCHIVE_AS_TEXT.test(head)) {
    throw new DumpDamaged('it was saved as text, as PowerShell does after `>`; write it with `pg_dump -f FILE`');
  }
  const [, why, remedy] = CONVERSIONS.find(([beginning]) => beginning.test(head)) ?? [];
  if (why !== undefined) throw new UnsupportedDump(why, remedy);
}
