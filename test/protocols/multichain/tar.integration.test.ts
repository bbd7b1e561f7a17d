import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { describe, expect, test } from '@jest/globals';
import { createTarPadding, encodeTarHeader, TAR_END, type TarEntry } from '#io/compression/pack.ts';
import { createTarReader } from '#protocols/multichain/state/tar.ts';

const modifiedAt = new Date('2026-11-21T06:31:00Z');
const file = (path: string, size: number): TarEntry => ({ path, size, mode: 0o600, modifiedAt });

const archive = (files: readonly (readonly [path: string, bytes: Buffer])[]): Buffer =>
  Buffer.concat([
    ...files.flatMap(([path, bytes]) => [
      encodeTarHeader(file(path, bytes.length)),
      bytes,
      createTarPadding(bytes.length),
    ]),
    TAR_END,
  ]);

/** Entries and bytes, read in pieces of this size. */
function read(bytes: Uint8Array, step = bytes.length) {
  const entries: TarEntry[] = [];
  const content: Buffer[] = [];
  const reader = createTarReader(
    (entry) => entries.push(entry),
    (piece) => content.push(Buffer.from(piece)),
  );
  for (let at = 0; at < bytes.length; at += step) reader.push(bytes.subarray(at, at + step));
  reader.end();
  return { entries, content: Buffer.concat(content) };
}

const long = `${'folder/'.repeat(20)}${'f'.repeat(90)}`;
const files = [
  ['empty', Buffer.alloc(0)],
  ['blocks/blk00000.dat', randomBytes(512)],
  [long, randomBytes(1500)],
] as const;

describe('a tar archive of a data folder', () => {
  test('the system’s tar can read the archive of a data folder', () => {
    const input = archive(files);
    const names = execFileSync('tar', ['-tf', '-'], { input }).toString().trim().split('\n');
    expect(names).toEqual(files.map(([path]) => path));
    for (const [path, bytes] of files) {
      expect(execFileSync('tar', ['-xOf', '-', path], { input }).equals(bytes)).toBe(true);
    }
  });

  test.each([1, 511, 512, 10_000])('a tar archive is parsed correctly when streamed in %i-byte chunks', (step) => {
    const { entries, content } = read(archive(files), step);
    expect(entries).toEqual(files.map(([path, bytes]) => file(path, bytes.length)));
    expect(content.equals(Buffer.concat(files.map(([, bytes]) => bytes)))).toBe(true);
  });

  test('a tar archive can have a file of more than 8 GiB', () => {
    const entry = file('large', 2 ** 40 + 7);
    const found: TarEntry[] = [];
    createTarReader((each) => found.push(each)).push(encodeTarHeader(entry));
    expect(found).toEqual([entry]);
  });

  test.each([
    ['is truncated', (bytes: Buffer) => bytes.subarray(0, -512)],
    ['has trailing bytes', (bytes: Buffer) => Buffer.concat([bytes, bytes])],
    ['has a changed header', (bytes: Buffer) => Buffer.concat([Buffer.from('x'), bytes.subarray(1)])],
  ])('a tar archive is damaged if it %s', (_what, change) => {
    expect(() => read(change(archive(files)))).toThrow(expect.objectContaining({ name: 'TarDamaged' }));
  });

  test('the tar writer refuses a long name that cannot be split at a slash', () => {
    expect(() => encodeTarHeader(file('f'.repeat(101), 0))).toThrow(RangeError);
  });
});
