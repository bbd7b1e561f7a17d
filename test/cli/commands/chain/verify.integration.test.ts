import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { buildSealedChain, createMembers, type Member } from '#test/support/chain/sealed-chain.ts';
import { writeTar } from '#test/support/chain/tar.ts';
import { buildQbftSeal, buildToyChain, buildToyTransactions, type ToyChain } from '#test/support/chain/toy-chain.ts';
import { runCli } from '#test/support/cli/cli.ts';

const cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-chain-'));
afterAll(() => rmSync(cwd, { recursive: true }));

let chain: ToyChain;
const write = (name: string, from: number, to: number, compress = (bytes: Uint8Array): Uint8Array => bytes) =>
  writeFileSync(join(cwd, name), compress(Buffer.concat(chain.blocks.slice(from, to + 1))));
const verify = (...args: string[]) => runCli(['chain', 'verify', ...args, '--json'], { cwd });

/** In the third block's header, where no seal is. */
const DAMAGED = 1500;

beforeAll(async () => {
  const seal = buildQbftSeal();
  chain = await buildToyChain(
    Array.from({ length: 30 }, (_, n) => ({ transactions: buildToyTransactions(n % 4), ...(n > 0 && { seal }) })),
  );
  write('a.rlp', 0, 9);
  write('b.rlp.gz', 10, 19, gzipSync);
  write('c.rlp.zst', 20, 29, zstdCompressSync);
  write('gap.rlp', 12, 29);
  write('2026-11-01T00:00:00Z-block-0-10.rlp', 0, 9);
  write('short.rlp', 0, 9, (bytes) => bytes.subarray(0, -1));
  writeFileSync(join(cwd, 'empty.rlp'), '');
  mkdirSync(join(cwd, 'nothing'));
  writeFileSync(join(cwd, 'noise.rlp'), Buffer.from('80ff0010', 'hex'));
  writeFileSync(join(cwd, 'bomb.rlp.gz'), gzipSync(Buffer.alloc(50_000_000)));
  writeFileSync(join(cwd, 'wide.rlp.zst'), Buffer.from('28b52ffd0080010000', 'hex'));
  writeFileSync(join(cwd, 'damaged.rlp'), Buffer.concat(chain.blocks).fill(9, DAMAGED, DAMAGED + 1));
});

describe('chain verify', () => {
  test('chain verify reads files in different compression formats as one sequence of blocks', async () => {
    const { exit, json, stderr } = await verify('a.rlp', 'b.rlp.gz', 'c.rlp.zst');
    expect(exit).toBe(0);
    expect(json()).toMatchObject({
      ok: true,
      code: 'PROVEN',
      status: 'proven',
      blocks: 30,
      transactions: 43,
      rules: { keccak: 1, qbft: 29 },
      first: { number: 0, hash: chain.hashes[0] },
      last: { number: 29, hash: chain.hashes[29] },
      files: [
        { file: 'a.rlp', compression: 'none', first: { number: 0 }, last: { number: 9, hash: chain.hashes[9] } },
        { file: 'b.rlp.gz', compression: 'gzip', first: { number: 10, parentHash: chain.hashes[9] }, problems: [] },
        { file: 'c.rlp.zst', compression: 'zstd', blocks: 10, rules: { qbft: 10 } },
      ],
    });
    // A slow machine also prints progress.
    expect(stderr).not.toContain('warning');
  });

  test('chain verify sorts the given files by block number, whatever their names', async () => {
    const { exit, json } = await verify('c.rlp.zst', 'a.rlp', 'b.rlp.gz');
    expect(exit).toBe(0);
    expect(json()).toMatchObject({ files: [{ file: 'a.rlp' }, { file: 'b.rlp.gz' }, { file: 'c.rlp.zst' }] });
  });

  test('chain verify reads all files of a folder except hidden ones', async () => {
    mkdirSync(join(cwd, 'export'));
    write('export/9.rlp', 0, 9);
    write('export/10.rlp', 10, 19);
    writeFileSync(join(cwd, 'export/.listing'), 'hidden');
    const { exit, json } = await verify('export', 'c.rlp.zst');
    expect(exit).toBe(0);
    expect(json()).toMatchObject({
      files: [{ file: 'export/9.rlp' }, { file: 'export/10.rlp' }, { file: 'c.rlp.zst' }],
    });
  });

  test('chain verify checks a folder’s files against the checksum files in it', async () => {
    const folder = join(cwd, 'summed');
    mkdirSync(folder);
    write('summed/1.rlp', 0, 9);
    write('summed/2.rlp', 10, 19);
    const sums = (...args: string[]) => execFileSync('sha256sum', args, { cwd: folder });
    writeFileSync(join(folder, 'SHA256SUMS'), sums('1.rlp', '2.rlp'));
    // No list is about a file in another folder.
    expect((await verify('summed', 'c.rlp.zst')).exit).toBe(0);

    writeFileSync(join(folder, 'SHA256SUMS'), sums('--tag', '1.rlp'));
    const other = await verify('summed');
    expect(other.exit).toBe(1);
    expect(other.json()).toMatchObject({
      files: [
        { problems: [] },
        { problems: [{ error: 'ChecksumsWrong', text: expect.stringContaining('its SHA-256') }] },
      ],
    });
    writeFileSync(join(folder, '2.rlp.sha256'), sums('2.rlp'));
    expect((await verify('summed')).exit).toBe(0);

    rmSync(join(folder, '2.rlp'));
    expect((await verify('summed')).json()).toMatchObject({
      code: 'VIOLATED',
      files: [{ problems: [{ error: 'ChecksumsWrong', text: expect.stringContaining('files are missing') }] }],
    });
    expect((await verify('summed/SHA256SUMS')).exit).toBe(2);
  });

  test('chain verify reads a tar archive and loose block files as one sequence of blocks', async () => {
    execFileSync('tar', ['-C', cwd, '-czf', join(cwd, 'parts.tgz'), 'c.rlp.zst', 'a.rlp']);
    const { exit, json } = await verify('parts.tgz', 'b.rlp.gz');
    expect(exit).toBe(0);
    expect(json()).toMatchObject({
      blocks: 30,
      last: { hash: chain.hashes[29] },
      files: [{ file: 'parts.tgz/a.rlp', compression: 'gzip' }, { file: 'b.rlp.gz' }, { file: 'parts.tgz/c.rlp.zst' }],
    });
  });

  test('chain verify refuses a tar archive with a link', async () => {
    symlinkSync('a.rlp', join(cwd, 'link.rlp'));
    execFileSync('tar', ['-C', cwd, '-cf', join(cwd, 'link.tar'), 'a.rlp', 'link.rlp']);
    const { exit, json } = await verify('link.tar');
    expect(exit).toBe(2);
    expect(json()).toMatchObject({ error: { name: 'TarEntryRefused', remedy: expect.stringContaining('Unpack') } });
  });

  test('chain verify says so when a given file is a pipe', async () => {
    execFileSync('mkfifo', [join(cwd, 'pipe')]);
    expect((await verify('pipe')).json()).toMatchObject({
      error: { name: 'OtherForm', message: expect.stringContaining('a pipe') },
    });
  });

  test('chain verify prints the number and hash of the first and last block', async () => {
    const { stdout } = await runCli(['chain', 'verify', 'b.rlp.gz'], { cwd });
    expect(stdout).toContain(
      `first block  10, ${chain.hashes[10]}; its parent is ${chain.hashes[9]} (not in these files, so not checked)`,
    );
    expect(stdout).toContain(`last block   19, ${chain.hashes[19]}`);
    expect(stdout).not.toContain('b.rlp.gz');
    const verbose = await runCli(['chain', 'verify', 'b.rlp.gz', '--verbose'], { cwd });
    expect(verbose.stdout).toMatch(/verified {2}b.rlp.gz[^]*block hashes {2}qbft \(10 blocks\)/);
    expect(stdout).toMatch(/^Verified 10 blocks in 1 file/);
  });

  test('chain verify checks the first and last block against the expected values', async () => {
    const nine = chain.hashes[9] ?? '';
    const nineteen = chain.hashes[19] ?? '';
    expect((await verify('b.rlp.gz', '--after', nine, '--expect-head', nineteen)).exit).toBe(0);
    const after = await verify('b.rlp.gz', '--after', nineteen);
    expect(after.exit).toBe(1);
    expect(after.json()).toMatchObject({ code: 'VIOLATED', files: [{ problems: [{ error: 'ChainBroken' }] }] });
    const head = await verify('a.rlp', '--expect-head', nineteen.toUpperCase().replace('0X', ''));
    expect(head.json()).toMatchObject({
      files: [{ problems: [{ text: expect.stringContaining('its last block, 9, is') }] }],
    });
  });

  test.each([
    [
      'a gap between two files',
      ['a.rlp', 'gap.rlp'],
      '2 blocks are missing before it: it begins with block 12, but a.rlp ends with block 9',
    ],
    [
      'a range that is not the one in the name',
      ['2026-11-01T00:00:00Z-block-0-10.rlp'],
      'blocks 0 to 10, but it has 0 to 9',
    ],
    ['a truncated file', ['short.rlp'], 'ends inside a block: 1 of its'],
    ['an empty file', ['empty.rlp'], 'the file is empty'],
    ['noise', ['noise.rlp'], 'byte 0: no block begins here'],
    ['a gzip bomb', ['bomb.rlp.gz'], 'byte 0: no block begins here'],
    ['a changed byte', ['damaged.rlp'], 'block'],
    ['the wrong hashing scheme', ['a.rlp', '--rule', 'ibft'], 'does not have the form of ibft'],
  ])('chain verify exits with 1 for %s, and says where', async (_what, args, text) => {
    const { exit, json } = await verify(...args);
    expect(exit).toBe(1);
    expect(json()).toMatchObject({ ok: false, code: 'VIOLATED' });
    expect(JSON.stringify(json())).toContain(text);
  });

  test.each([
    [
      'mainnet-00000-4b363db9.era',
      Buffer.from('65320000000000000100', 'hex'),
      'an era archive of the beacon chain',
      'ere',
    ],
    ['new.era1', Buffer.from('65320000000000005c1f010000000000ff', 'hex'), 'a record of type 0x5c1f', 'SHA-256'],
    ['chain.rlp.gz.gz', gzipSync(gzipSync('')), 'compressed twice', 'gzip -dk'],
    ['chain.xz', Buffer.from('fd377a585a000004', 'hex'), 'compressed by xz', 'xz -dk'],
    ['chain.zip', Buffer.from('504b030414000000', 'hex'), 'a zip archive', 'unzip'],
    ['lfs.rlp', Buffer.from('version https://git-lfs.github.com/spec/v1\n'), 'text', 'xxd -r -p'],
    ['chain.Z', Buffer.from('1f9d90aabbcc', 'hex'), 'compressed by compress', 'uncompress -k'],
    ['._chain.rlp', Buffer.from('0005160700020000', 'hex'), 'macOS', 'COPYFILE_DISABLE=1'],
    ['SUMS', Buffer.from('\ufeff4b36', 'utf16le'), 'text in UTF-16', 'UTF-8'],
    ['blocks.json', Buffer.from('{"blocks":[]}'), 'JSON', '--format=RLP'],
    [
      'genesis.json',
      Buffer.from('{"config":{}}'),
      'JSON',
      'into a new file, with `besu blocks export --format=RLP` or `geth export`',
    ],
    ['-f it.age', Buffer.from('age-encryption.org/v1\n'), 'encrypted by age', "'./-f it.age'"],
  ])('chain verify reports %s as the wrong file format, not as damaged', async (name, bytes, is, remedy) => {
    writeFileSync(join(cwd, name), bytes);
    const { exit, json } = await verify('a.rlp', `./${name}`);
    expect([exit, json()]).toMatchObject([
      2,
      { error: { name: 'OtherForm', message: expect.stringContaining(is), remedy: expect.stringContaining(remedy) } },
    ]);
  });

  test('`chain verify` joins the parts of a split block file, and detects a missing part', async () => {
    const whole = gzipSync(Buffer.concat(chain.blocks), { level: 0 });
    const folder = join(cwd, 'cut');
    mkdirSync(folder);
    const size = Math.ceil(whole.length / 12);
    const pieces = Array.from({ length: 12 }, (_, n) => `chain.rlp.gz.part${n + 1}`);
    for (const [n, piece] of pieces.entries()) {
      writeFileSync(join(folder, piece), whole.subarray(n * size, (n + 1) * size));
    }
    const { exit, json } = await verify('cut');
    expect(exit).toBe(0);
    expect(json()).toMatchObject({ blocks: 30, files: [{ file: 'cut/chain.rlp.gz', compression: 'gzip' }] });

    // The list may have the pieces, or what they were cut from.
    writeFileSync(join(folder, 'SHA256SUMS'), execFileSync('sha256sum', pieces, { cwd: folder }));
    expect((await verify('cut')).exit).toBe(0);
    writeFileSync(join(folder, 'SHA256SUMS'), execFileSync('sha256sum', { input: whole }));
    expect((await verify('cut')).exit).toBe(0);

    const lacking = await verify(...pieces.filter((_, n) => n !== 6).map((piece) => `cut/${piece}`));
    expect([lacking.exit, lacking.json()]).toMatchObject([1, { files: [{ file: 'cut/chain.rlp.gz' }] }]);
  });

  test('`chain verify` joins the parts of a block file that was cut with the Unix `split` command', async () => {
    mkdirSync(join(cwd, 'split'));
    execFileSync('split', ['-n', '3', '../a.rlp'], { cwd: join(cwd, 'split') });
    expect((await verify('split')).json()).toMatchObject({ code: 'PROVEN', blocks: 10, files: [{ file: 'split/x' }] });
  });

  test('chain verify asks for the other parts if given one part of a split file', async () => {
    const whole = Buffer.concat(chain.blocks);
    writeFileSync(join(cwd, 'pieces.rlp.ab'), whole.subarray(5000));
    const { exit, json } = await verify('pieces.rlp.ab');
    expect([exit, json()]).toMatchObject([2, { error: { remedy: 'Give all of its pieces.' } }]);
    write('whole.rlp.01', 0, 9);
    write('whole.rlp.02', 10, 29);
    expect((await verify('whole.rlp.02', 'whole.rlp.01')).json()).toMatchObject({
      code: 'PROVEN',
      files: [{ file: 'whole.rlp.01' }, { file: 'whole.rlp.02' }],
    });
  });

  test('`chain verify` says so when it has not checked the validators’ signatures on the blocks', async () => {
    const { stdout } = await runCli(['chain', 'verify', 'a.rlp'], { cwd });
    expect(stdout).toContain('Not checked: the validators’ signatures on 9 blocks: add `--genesis FILE`');
    expect((await verify('a.rlp')).json()).toMatchObject({ code: 'PROVEN', uncheckedSeals: 9 });
  });

  test('chain verify prints which block is damaged, and at which byte', async () => {
    const { exit, stdout } = await runCli(['chain', 'verify', 'damaged.rlp'], { cwd });
    const starts = chain.blocks.map((_, at) => chain.blocks.slice(0, at).reduce((sum, { length }) => sum + length, 0));
    const next = starts.findIndex((start) => start > DAMAGED);
    expect(exit).toBe(1);
    expect(stdout).toContain('failed    damaged.rlp  blocks 0 to 29, 30 blocks');
    // The header itself is changed, and so the block after it follows another one.
    expect(stdout).toContain(
      `ChainBroken: block ${next}, byte ${starts[next]}: its parent is ${chain.hashes[next - 1]}`,
    );
  });

  test('`chain verify` exits with 3 (unknown) if a zstd file needs too much memory to decompress', async () => {
    const { exit, json } = await verify('wide.rlp.zst');
    expect(exit).toBe(3);
    expect(json()).toMatchObject({ ok: false, code: 'UNKNOWN', files: [{ problems: [{ error: 'WindowTooLarge' }] }] });
  });

  test.each([
    [['none.rlp'], 'FileUnreadable'],
    [['nothing'], 'UsageError'],
    [['a.rlp', './a.rlp'], 'UsageError'],
    [['a.rlp', '--after', '0x12'], 'UsageError'],
    [['a.rlp', '--rule', 'clique'], 'UsageError'],
    [[], 'UsageError'],
  ])('`chain verify` refuses the invalid arguments %j with exit code 2', async (args, name) => {
    const { exit, json } = await verify(...args);
    expect(exit).toBe(2);
    expect(json()).toMatchObject({ ok: false, error: { name } });
  });

  test('chain verify ends at once when it is interrupted', async () => {
    const { exit } = await runCli(['chain', 'verify', 'a.rlp'], { cwd, onStart: (send) => send('SIGINT') });
    expect(exit).toBe(130);
  });
});

describe('chain verify --genesis', () => {
  const genesis = (name: string, content: object) => writeFileSync(join(cwd, name), JSON.stringify(content));
  let four: Member[] = [];
  beforeAll(async () => {
    four = await createMembers(4);
    const block = { protocol: 'qbft', validators: four, signers: four.slice(1) } as const;
    const blocks = await buildSealedChain([block, block, block, block, { ...block, signers: four.slice(2) }]);
    writeFileSync(join(cwd, 'sealed-1.rlp'), Buffer.concat(blocks.slice(0, 2)));
    writeFileSync(join(cwd, 'sealed-1.tar'), writeTar([{ name: '1.rlp', bytes: Buffer.concat(blocks.slice(0, 2)) }]));
    writeFileSync(join(cwd, 'sealed-2.rlp'), Buffer.concat(blocks.slice(2, 4)));
    writeFileSync(join(cwd, 'short-quorum.rlp'), Buffer.concat(blocks.slice(4)));
    genesis('genesis.json', { config: { qbft: {} }, gasLimit: 8_000_000 });
    genesis('other.json', { config: { qbft: {} }, gasLimit: 1 });
    genesis('no-genesis.json', {});
  });

  test('`chain verify` reports which validators signed the blocks, and which never did', async () => {
    const args = ['chain', 'verify', '--genesis', 'genesis.json', 'sealed-2.rlp', 'sealed-1.tar'];
    const { stdout, exit } = await runCli(args, { cwd });
    expect(exit).toBe(0);
    expect(stdout).toContain('blocks 1 to 3 (qbft): signed by 3 of 4 validators (3 needed)');
    expect(stdout).toContain(`never signed: ${four[0]?.name}`);
    expect(stdout).not.toContain('Not checked');
    execFileSync('split', ['-n', '3', 'sealed-1.rlp', 'split.rlp.'], { cwd });
    const pieces = ['split.rlp.aa', 'split.rlp.ab', 'split.rlp.ac'];
    const { json } = await verify('--genesis', 'genesis.json', ...pieces, 'sealed-2.rlp');
    expect(json()).toMatchObject({
      status: 'proven',
      uncheckedSeals: 0,
      committed: [
        { from: 1, to: 3, quorum: 3, least: 3, never: [four[0]?.name], sealed: { [four[1]?.name ?? '']: 3 } },
      ],
    });
  });

  test('chain verify says that the blocks’ authors are unverified if the chain has no signatures', async () => {
    writeFileSync(join(cwd, 'raft.rlp'), Buffer.concat((await buildToyChain([{}, {}, {}])).blocks));
    genesis('raft.json', { config: {} });
    const { stdout, exit } = await runCli(['chain', 'verify', '--genesis', 'raft.json', 'raft.rlp'], { cwd });
    expect([exit, stdout]).toEqual([0, expect.stringContaining('Not checked: who made 2 blocks')]);
  });

  test('chain verify finds a block with too few validator signatures', async () => {
    const { exit, json } = await verify(
      '--genesis',
      'genesis.json',
      'sealed-1.rlp',
      'sealed-2.rlp',
      'short-quorum.rlp',
    );
    expect(exit).toBe(1);
    expect(json()).toMatchObject({
      files: [{ problems: [] }, { problems: [] }, { problems: [{ error: 'SealsWrong', block: 4 }] }],
    });
  });

  test('chain verify refuses another chain’s genesis, and a file that is not a genesis', async () => {
    const other = await verify('--genesis', 'other.json', 'sealed-1.rlp');
    expect(other.exit).toBe(1);
    expect(other.json()).toMatchObject({
      files: [{ problems: [{ error: 'OtherGenesis', block: 0, text: expect.stringContaining('gasLimit') }] }],
    });
    for (const name of ['no-genesis.json', 'sealed-1.rlp', 'missing.json']) {
      expect((await verify('--genesis', name, 'sealed-1.rlp')).exit).toBe(2);
    }
  });
});
