import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { TarEntryRefused } from '#io/compression/tar.ts';
import { createKeccak256, type Keccak } from '#protocols/ethereum/blocks/keccak.ts';
import { OtherForm } from '#protocols/ethereum/files/other-formats.ts';
import { verifyInputFile } from '#protocols/ethereum/files/verify-given-file.ts';
import type { ChainFileReport } from '#protocols/ethereum/report.ts';
import { type TarEntry, writeTar } from '#test/support/chain/tar.ts';
import { buildToyChain, buildToyTransactions, type ToyChain } from '#test/support/chain/toy-chain.ts';

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-given-'));
afterAll(() => rmSync(folder, { recursive: true }));

const ARCHIVES = join(import.meta.dirname, '../../../fixtures/era');
const archives = readdirSync(ARCHIVES).filter((name) => name.includes('.er'));
const archive = (part: string): { name: string; bytes: Buffer } => {
  const name = archives.find((one) => one.includes(part)) ?? part;
  return { name, bytes: readFileSync(join(ARCHIVES, name)) };
};

let keccak: Keccak;
let chain: ToyChain;
beforeAll(async () => {
  keccak = await createKeccak256();
  chain = await buildToyChain(Array.from({ length: 6 }, (_, n) => ({ transactions: buildToyTransactions(n) })));
});

const blocks = (from: number, to: number): Buffer => Buffer.concat(chain.blocks.slice(from, to));
const bzip2 = (input: Uint8Array): Buffer => execFileSync('bzip2', { input });

const sha256 = (bytes: Uint8Array = Buffer.of()): string => createHash('sha256').update(bytes).digest('hex');

async function verify(name: string, bytes: Uint8Array): Promise<ChainFileReport[]> {
  writeFileSync(join(folder, name), bytes);
  return verifyInputFile({ name, paths: [join(folder, name)] }, { hash: false, rule: 'auto', keccak });
}
const problems = (reports: readonly ChainFileReport[]): string =>
  reports.flatMap((report) => report.problems.map(({ error, text }) => `${error}: ${text}`)).join('\n');

describe('an era archive', () => {
  test.each([
    ['.era1', 7, 11, '0xda78100d'],
    ['1a7580dc', 34, 38, '0x1a7580dc'],
    ['d226371d', 40, 54, '0xd226371d'],
  ])('the history archive %s, written by Geth, passes verification', async (part, first, last, hash) => {
    const { name, bytes } = archive(part);
    const [report, ...others] = await verify(name, bytes);
    expect(others).toEqual([]);
    expect(report).toMatchObject({ problems: [], first: { number: first }, last: { number: last } });
    expect(report?.last?.hash.slice(0, 10)).toBe(hash);
  });

  test.each([
    ['that is truncated', (bytes: Buffer) => bytes.subarray(0, -9), 'the archive ends after'],
    ['with trailing bytes', (bytes: Buffer) => Buffer.concat([bytes, bytes]), 'bytes follow the index'],
    ['with an empty record of receipts', (bytes: Buffer) => withRecord(bytes, 8, 5), 'receipts without a header'],
  ])('a Geth history archive %s is reported as damaged', async (_what, change, text) => {
    const { name, bytes } = archive('.era1');
    expect(problems(await verify(name, change(bytes)))).toContain(text);
  });

  test('a Geth history archive that has another archive’s file name is reported as damaged', async () => {
    expect(problems(await verify('mainnet-00000-00000000.era1', archive('.era1').bytes))).toContain('by its name');
  });
});

describe('an archive with a record that era1 and ere do not have', () => {
  const version = Buffer.from('6532000000000000', 'hex');

  test.each<[string, () => Buffer, string]>([
    ['after the first record', () => withRecord(archive('.era1').bytes, 8, 0x80), 'byte 8: a record of type 0x8000'],
    [
      'after all blocks, like the proofs in `ere`',
      () => withRecord(archive('d226371d').bytes, heads(archive('d226371d').bytes).at(-1) ?? 0, 0x0b),
      'a record of type 0x0b00',
    ],
    [
      'no known records at all',
      () => Buffer.concat([version, Buffer.alloc(4000, 0x5c)]),
      'type 0x5c5c with 0x5c5c in its',
    ],
    ['headers in another format', () => ofOtherHeaders(archive('.era1').bytes), 'a record of type 0x0301'],
  ])(
    'a Geth history archive with unknown records is reported as an unsupported format (%s)',
    async (_where, make, text) => {
      const verified = verify('a.era1', make());
      await expect(verified).rejects.toThrow(OtherForm);
      await expect(verified).rejects.toThrow(text);
    },
  );

  test('a Geth history archive is reported as damaged if one record’s type is corrupted', async () => {
    for (const part of ['.era1', '1a7580dc']) {
      const { name, bytes } = archive(part);
      for (const at of heads(bytes).slice(1)) {
        for (const changed of [at, at + 7]) {
          const other = Buffer.from(bytes);
          other[changed] = 0x80;
          expect(problems(await verify(name, other))).toContain(`ChainFileDamaged: byte ${at}: a record of type`);
        }
      }
    }
  });
});

/** Positions of the records. */
function heads(bytes: Buffer): number[] {
  const found: number[] = [];
  for (let at = 0; at < bytes.length; at += 8 + bytes.readUInt32LE(at + 2)) found.push(at);
  return found;
}

const withRecord = (bytes: Buffer, at: number, type: number): Buffer =>
  Buffer.concat([bytes.subarray(0, at), Buffer.of(type, 0, 0, 0, 0, 0, 0, 0), bytes.subarray(at)]);

/** As in archives whose headers have proofs. */
function ofOtherHeaders(bytes: Buffer): Buffer {
  const other = Buffer.from(bytes);
  for (const at of heads(bytes)) if (bytes.readUInt16LE(at) === 3) other[at + 1] = 1;
  return other;
}

describe('a tar archive', () => {
  const two = (): TarEntry[] => [
    { name: 'chain/', type: '5' },
    { name: 'chain/2.rlp', bytes: blocks(3, 6) },
    { name: 'chain/1.rlp.gz', bytes: gzipSync(blocks(0, 3)) },
  ];

  test.each([
    ['plain', (bytes: Buffer) => bytes, 'none'],
    ['in gzip', gzipSync, 'gzip'],
    ['in zstd', zstdCompressSync, 'zstd'],
    ['in bzip2', bzip2, 'bzip2'],
  ])('each block file in a tar archive (%s) gets its own report', async (_how, compress, compression) => {
    expect(await verify('a.tar', compress(writeTar(two())))).toMatchObject([
      { file: 'a.tar/chain/2.rlp', compression, first: { number: 3 }, last: { number: 5 }, problems: [] },
      { file: 'a.tar/chain/1.rlp.gz', compression: 'gzip', first: { number: 0 }, last: { number: 2 }, problems: [] },
    ]);
  });

  test('an archive of block files is checked against its checksum list', async () => {
    const [, second, first] = two() as [TarEntry, TarEntry, TarEntry];
    const sums = [first, second].map(({ bytes }) => `0x${sha256(bytes)}`);
    const list = (lines: readonly string[]): TarEntry => ({
      name: 'chain/checksums.txt',
      bytes: Buffer.from(lines.join('\n')),
    });
    expect(await verify('a.tar', writeTar([list(sums), ...two()]))).toMatchObject([{ problems: [] }, { problems: [] }]);
    const missing = await verify('a.tar', writeTar([...two(), list([...sums, `0x${sha256(Buffer.of(1))}`])]));
    expect(problems(missing)).toBe(
      'ChecksumsWrong: files are missing: a.tar/chain/checksums.txt has 1 more than there are',
    );
    const changed = await verify('a.tar', writeTar([...two(), list([sums[0] ?? '', sums[0] ?? ''])]));
    expect(problems(changed)).toBe(
      `ChecksumsWrong: its SHA-256 is ${sha256(second.bytes)}, which a.tar/chain/checksums.txt does not have`,
    );
  });

  test('an archive made by the system’s tar can be read, including long file names', async () => {
    const name = `${'long-'.repeat(40)}.rlp`;
    writeFileSync(join(folder, name), blocks(0, 6));
    for (const format of ['gnu', 'pax', 'ustar']) {
      const file = format === 'ustar' ? 'short.rlp' : name;
      writeFileSync(join(folder, file), blocks(0, 6));
      const bytes = execFileSync('tar', ['-C', folder, `--format=${format}`, '-cf', '-', file], { maxBuffer: 1e8 });
      expect(await verify('system.tar', bytes)).toMatchObject([
        { file: `system.tar/${file}`, blocks: 6, problems: [] },
      ]);
    }
  });

  test.each<[string, TarEntry, string]>([
    ['a link', { name: 'link.rlp', type: '2' }, 'is a link'],
    ['a path outside', { name: '../chain.rlp' }, 'points outside'],
    ['an absolute path', { name: '/chain.rlp' }, 'points outside'],
    ['a device', { name: 'device', type: '3' }, 'neither a file nor a folder'],
    ['a text file', { name: 'README', bytes: Buffer.from('Read me.') }, 'is text'],
    ['a nested archive', { name: 'b.tar', bytes: writeTar([{ name: 'c' }]) }, 'a tar archive in another one'],
    [
      'bytes beside a file',
      { name: 'p', type: 'x', bytes: Buffer.from('16 comment=hide\n') },
      'unsupported attribute "comment"',
    ],
  ])('a tar archive with %s is refused', async (_what, entry, text) => {
    const refused = verify('a.tar', writeTar([...two(), entry]));
    await expect(refused).rejects.toThrow(TarEntryRefused);
    await expect(refused).rejects.toThrow(text);
  });

  test('a truncated archive, or one with extra bytes, is damaged', async () => {
    const whole = writeTar(two());
    const padding = Buffer.from(whole);
    padding[whole.length - 1025] = 1;
    for (const [bytes, text] of [
      [whole.subarray(0, -2000), 'the tar archive ends after'],
      [whole.subarray(0, -1024), 'the tar archive ends after'],
      [Buffer.concat([whole, Buffer.from('more')]), 'other bytes follow'],
      [padding, 'unexpected bytes follow'],
      [writeTar([{ name: 'empty/', type: '5' }]), 'no files'],
    ] as const) {
      expect(problems(await verify('a.tar', bytes))).toContain(text);
    }
  });
});

describe('a file in bzip2', () => {
  test('an intact bzip2 file verifies', async () => {
    expect(await verify('a.rlp.bz2', bzip2(blocks(0, 6)))).toMatchObject([
      { compression: 'bzip2', blocks: 6, problems: [] },
    ]);
  });

  test('a bzip2 file that is truncated, or followed by other bytes, is reported as damaged', async () => {
    const bytes = bzip2(blocks(0, 6));
    for (const wrong of [bytes.subarray(0, -5), Buffer.concat([bytes, Buffer.from('more')])]) {
      expect(problems(await verify('a.rlp.bz2', wrong))).toContain('CompressionDamaged: bzip2');
    }
  });

  test('a block file made of concatenated bzip2 parts verifies, unless a part is empty', async () => {
    const one = bzip2(blocks(0, 3));
    const other = bzip2(blocks(3, 6));
    const empty = bzip2(Buffer.of());
    expect(problems(await verify('a.rlp.bz2', Buffer.concat([one, other])))).toBe('');
    for (const parts of [
      [one, other, empty],
      [one, empty, other],
    ]) {
      expect(problems(await verify('a.rlp.bz2', Buffer.concat(parts)))).toContain('has an empty part');
    }
  });
});
