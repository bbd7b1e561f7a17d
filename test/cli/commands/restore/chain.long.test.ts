import { existsSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { zstdCompressSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { NetworkName } from '#core/names.ts';
import { readMark } from '#ledgers/ethereum/restore/datadir.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { installToyClient } from '#test/support/chain/toy-client.ts';
import { createHistoryFixture, type HistoryFixture } from '#test/support/chain/toy-history.ts';
import { buildBranch, extendChain } from '#test/support/chain/toy-network.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { listProcesses, pollUntilDefined } from '#test/support/processes.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readNewestDrillIfTrusted } from '#vault/sets/drills.ts';

const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-restore-chain-'));
afterAll(() => rm(folder, { recursive: true }));

let fixture: HistoryFixture;
let client: Awaited<ReturnType<typeof installToyClient>>;
let head: string;

/** The world's objects as a folder, as they are now. */
async function vaultNamed(name: string): Promise<string> {
  for (const [key, bytes] of fixture.vault.objects) {
    const file = join(folder, name, key);
    await mkdir(join(file, '..'), { recursive: true });
    await writeFile(file, bytes);
  }
  await initOrAssertVaultNetwork(createFolderVault(join(folder, name)), NetworkName.parse('acme'));
  return join(folder, name);
}

const flags = (vault: string) => ['--vault', vault, '--public-key', 'public-key.pem'];
const cli = (args: readonly string[], env: Readonly<Record<string, string>> = {}) =>
  runCli([...args, '--json'], { cwd: folder, env: { ...process.env, ...client.environment, TOY_HEAD: head, ...env } });

const plan = (vault: string, out: string, ...more: string[]) =>
  cli(['restore', 'plan', ...flags(vault), '--out', out, '--client', 'geth', ...more]);
const apply = (file: string, to: string, env: Readonly<Record<string, string>> = {}) =>
  cli(
    [
      'restore',
      'apply',
      file,
      '--to',
      to,
      '--public-key',
      'public-key.pem',
      '--genesis',
      'genesis.json',
      '--binary',
      client.binary,
    ],
    env,
  );

beforeAll(async () => {
  fixture = await createHistoryFixture(10, { blocksPerFile: 4, compression: 'zstd' });
  await fixture.run('one');
  client = await installToyClient(folder);
  const { hashes } = fixture.node.chain;
  head = JSON.stringify({ number: '0x9', hash: hashes[9], stateRoot: `0x${'00'.repeat(32)}` });
  await writeFile(join(folder, 'public-key.pem'), fixture.keys.publicKey);
  await writeFile(join(folder, 'genesis.json'), '{"config":{"chainId":1}}');
  await vaultNamed('vault');
});

describe('restore plan of a chain', () => {
  test('a chain’s restore plan lists the block files, the commands, and what the backup lacks', async () => {
    const { exit, json, stdout } = await plan('vault', 'plan.json', '--datadir', '/new', '--genesis', 'genesis.json');
    expect([exit, stdout.split('\n').length]).toEqual([0, 2]);
    expect(json()).toMatchObject({
      code: 'PLANNED',
      set: 'consortium/1',
      head: { number: 9, hash: fixture.node.chain.hashes[9] },
    });
    const written = JSON.parse(await readFile(join(folder, 'plan.json'), 'utf8'));
    expect(written.files.map(({ start, end }: { start: number; end: number }) => [start, end])).toEqual([
      [0, 3],
      [4, 7],
      [8, 9],
    ]);
    expect(written.steps[0].run).toBe(`geth --datadir /new init ${join(folder, 'genesis.json')}`);
    expect(written.notInFiles.join()).toContain('nodekey');
  });

  test.each([
    ['1.17.8', '{"config":{"clique":{"period":1}}}', 'is geth 1.17.8, which supports only proof of stake'],
    ['1.13.15', '{"config":{"clique":{"period":1}}}', undefined],
    ['1.17.8', '{"config":{"terminalTotalDifficulty":0}}', undefined],
    ['nothing', '{"config":{"ethash":{}}}', 'geth 1.14 and later support only proof of stake'],
  ])('a chain’s restore plan warns only if geth version %s may be unable to run that kind of chain', async (...it) => {
    const [version, genesis, hazard] = it;
    await writeFile(join(folder, 'version.json'), genesis);
    const geth = ['--binary', client.binary, '--genesis', 'version.json'];
    const env = { TOY_VERSION: version };
    const { json } = await cli(
      ['restore', 'plan', ...flags('vault'), '--out', `geth-${version}.json`, '--client', 'geth', ...geth],
      env,
    );
    await rm(join(folder, `geth-${version}.json`), { force: true });
    const { hazards } = json()['plan'] as { readonly hazards: readonly string[] };
    const reported = hazards.filter((each) => each.includes('only proof of')).join();
    expect(reported).toEqual(hazard === undefined ? '' : expect.stringContaining(hazard));
  });

  test('a chain restore refuses a geth version that no longer supports this kind of chain', async () => {
    await writeFile(join(folder, 'clique.json'), '{"config":{"clique":{"period":1}}}');
    await plan('vault', 'clique-plan.json');
    const args = ['restore', 'apply', 'clique-plan.json', '--to', 'clique', '--public-key', 'public-key.pem'];
    const { exit, json } = await cli([...args, '--genesis', 'clique.json', '--binary', client.binary], {
      TOY_VERSION: '1.14.0',
    });
    expect([exit, json()]).toMatchObject([2, { error: { name: 'ClientTooNew' } }]);
    expect(existsSync(join(folder, 'clique'))).toBe(false);
  });

  test('the restore plan for a chain with old-style consensus settings includes a converted genesis file', async () => {
    await writeFile(join(folder, 'ibft.json'), '{"config":{"chainId":1,"istanbul":{"epoch":50,"policy":0}}}');
    const args = [
      'restore',
      'plan',
      ...flags('vault'),
      '--out',
      'ibft-plan.json',
      '--client',
      'quorum',
      '--genesis',
      'ibft.json',
    ];
    expect((await cli(args)).exit).toBe(0);
    const written = join(folder, 'ibft-plan-genesis.json');
    expect(JSON.parse(await readFile(written, 'utf8')).config).toEqual({
      chainId: 1,
      ibft: { epochlength: 50, blockperiodseconds: 1, policy: 0 },
    });
    expect(JSON.parse(await readFile(join(folder, 'ibft-plan.json'), 'utf8'))).toMatchObject({ genesis: written });
  });

  test.each([
    ['--to', '2026-11-01T00:00:00Z'],
    ['--only', 'participant'],
  ])('a chain’s restore plan refuses the option %s, since a chain cannot be partly restored', async (...part) => {
    const { exit, json } = await plan('vault', 'part.json', ...part);
    expect([exit, json()]).toMatchObject([2, { error: { name: 'UsageError' } }]);
  });

  test('a chain’s restore plan is refused without a public key, unless that risk is accepted', async () => {
    const args = ['restore', 'plan', '--vault', 'vault', '--client', 'geth'];
    expect((await cli(args)).exit).toBe(3);
    const accepted = await cli([...args, '--accept', 'unproven', '--out', 'accepted.json']);
    expect([accepted.exit, accepted.json()['plan']]).toMatchObject([0, { accepted: [{ hazard: 'unproven' }] }]);
  });
});

describe('restore apply of a chain', () => {
  const blocks = () => Buffer.concat(fixture.node.chain.blocks as Uint8Array[]);

  test('a chain restore imports all blocks in order into a new folder, and checks the last block', async () => {
    await plan('vault', 'good.json');
    const { exit, json } = await apply('good.json', 'restored');
    expect([exit, json()]).toMatchObject([0, { code: 'RESTORED', head: { number: 9, client: 'Toy/v1' } }]);
    expect((await readFile(join(folder, 'restored', 'chain.rlp'))).equals(blocks())).toBe(true);
    const files = await readdir(join(folder, 'restored'), { recursive: true });
    expect(files.toSorted()).toEqual(['.ledgerhold-restored.json', 'chain.rlp', 'genesis.json', 'geth']);
    expect((await client.listSubcommands()).slice(-3)).toEqual(['init', 'import', 'serve']);
  });

  test('a chain restore with --dry-run checks the plan, the client and the folder, and creates nothing', async () => {
    const args = [
      '--public-key',
      'public-key.pem',
      '--genesis',
      'genesis.json',
      '--binary',
      client.binary,
      '--dry-run',
    ];
    const before = (await client.listSubcommands()).length;
    const { exit, json } = await cli(['restore', 'apply', 'good.json', '--to', 'dry', ...args]);
    expect([exit, json()]).toMatchObject([0, { code: 'PREVIEWED' }]);
    expect(existsSync(join(folder, 'dry'))).toBe(false);
    expect(await client.listSubcommands()).toHaveLength(before);
    expect((await cli(['restore', 'apply', 'good.json', '--to', 'genesis.json', ...args])).exit).toBe(5);
  });

  test('undoing a chain restore is refused, since there is nothing to undo', async () => {
    const { exit, json } = await cli(['restore', 'apply', 'good.json', '--to', 'restored', '--undo']);
    expect([exit, json()]).toMatchObject([2, { error: { name: 'UsageError' } }]);
    expect(existsSync(join(folder, 'restored', 'chain.rlp'))).toBe(true);
  });

  test('a chain restore refuses a folder that is not empty, and does not change it', async () => {
    await mkdir(join(folder, 'taken'));
    await writeFile(join(folder, 'taken', 'nodekey'), 'key');
    const before = (await client.listSubcommands()).length;
    const { exit, json } = await apply('good.json', 'taken');
    expect([exit, json()]).toMatchObject([5, { error: { name: 'DatadirNotEmpty' } }]);
    expect(await readdir(join(folder, 'taken'))).toEqual(['nodekey']);
    expect(await client.listSubcommands()).toHaveLength(before);
  });

  test('if the Ethereum client rejects blocks, a chain restore shows why, and can be repeated', async () => {
    const refused = Buffer.from(fixture.node.chain.blocks[5] ?? []).toString('hex');
    const { exit, json } = await apply('good.json', 'refused', { TOY_REFUSES: refused });
    expect([exit, json()]).toMatchObject([1, { error: { name: 'ImportRefused' } }]);
    expect(JSON.stringify(json())).toContain('invalid block 3: unknown ancestor');
    expect(await apply('good.json', 'refused')).toMatchObject({ exit: 0 });
  });

  test.each([
    [
      'a wrong head hash',
      { TOY_HEAD: JSON.stringify({ number: '0x9', hash: `0x${'ab'.repeat(32)}`, stateRoot: '0x' }) },
    ],
    ['a wrong head number', { TOY_HEAD: JSON.stringify({ number: '0x8', hash: '0x', stateRoot: '0x' }) }],
    ['no state', { TOY_STATELESS: '1' }],
  ])('a chain restore fails if, after the import, the Ethereum client has %s', async (_what, env) => {
    await rm(join(folder, 'differs'), { recursive: true, force: true });
    const { exit, json } = await apply('good.json', 'differs', env);
    expect([exit, json()]).toMatchObject([1, { error: { name: 'RestoredChainDiffers' } }]);
    expect((await readMark(join(folder, 'differs'))).head).toBeUndefined();
  });

  test('a chain restore stops at a block file with a wrong checksum before importing it', async () => {
    await cp(join(folder, 'vault'), join(folder, 'damaged'), { recursive: true });
    await plan('damaged', 'damaged.json');
    const file = join(folder, 'damaged/chain/consortium/one-block-4-7.rlp.zst');
    const bytes = await readFile(file);
    bytes.writeUInt8((bytes.at(-9) ?? 0) ^ 1, bytes.length - 9);
    await writeFile(file, bytes);
    const { exit, json } = await apply('damaged.json', 'from-damaged');
    const remedy = expect.stringMatching(/second vault.*member/);
    expect([exit, json()]).toMatchObject([1, { error: { name: 'ArtifactDamaged', remedy } }]);
    expect(JSON.stringify(json()).match(/is damaged/g)).toHaveLength(1);
    expect((await client.listSubcommands()).at(-1)).toBe('init');
    expect(existsSync(join(folder, 'from-damaged', 'chain.rlp'))).toBe(false);
  });

  test('a chain restore rejects a recompressed block file, since its checksum differs', async () => {
    await cp(join(folder, 'vault'), join(folder, 'packed-anew'), { recursive: true });
    await plan('packed-anew', 'packed-anew.json');
    const file = join(folder, 'packed-anew/chain/consortium/one-block-4-7.rlp.zst');
    const { size } = await stat(file);
    const packed = zstdCompressSync(Buffer.concat(fixture.node.chain.blocks.slice(4, 8) as Uint8Array[]));
    // As long as the other: an empty frame of its own fills the rest. Structure alone does not tell them apart.
    const filler = Buffer.alloc(size - packed.length);
    filler.writeUInt32LE(0x184d2a50, 0);
    filler.writeUInt32LE(filler.length - 8, 4);
    await writeFile(file, Buffer.concat([packed, filler]));
    const { exit, json } = await apply('packed-anew.json', 'from-packed-anew');
    expect([exit, json()]).toMatchObject([1, { error: { name: 'ArtifactDamaged' } }]);
    expect(JSON.stringify(json())).toContain('its SHA-256 is different');
  });

  test('a chain’s restore plan stays valid as the chain grows, but not if its blocks are replaced', async () => {
    await plan('vault', 'before.json');
    fixture.node.chain = await extendChain(fixture.node.chain, 10, buildBranch(2, 1));
    await fixture.run('two');
    await vaultNamed('vault');
    expect((await apply('before.json', 'longer')).json()).toMatchObject({ code: 'RESTORED', head: { number: 9 } });
    fixture.node.chain = await extendChain(fixture.node.chain, 6, buildBranch(8, 2));
    await fixture.run('three');
    await vaultNamed('vault');
    const { exit, json } = await apply('before.json', 'left');
    expect([exit, json()]).toMatchObject([5, { error: { name: 'PlanOutdated' } }]);
  });

  test('interrupting a chain restore stops the client, and leaves no node key', async () => {
    await plan('vault', 'interrupted.json');
    const before = (await client.listSubcommands()).length;
    const args = ['restore', 'apply', 'interrupted.json', '--to', 'interrupted', '--public-key', 'public-key.pem'];
    const { exit } = await runCli([...args, '--genesis', 'genesis.json', '--binary', client.binary, '--json'], {
      cwd: folder,
      env: { ...process.env, ...client.environment, TOY_HANGS: '1' },
      onStart: (send) =>
        void pollUntilDefined(
          async () => ((await client.listSubcommands()).length >= before + 2 ? true : undefined),
          'an import',
        ).then(() => send('SIGINT')),
    });
    expect(exit).toBe(130);
    expect(await readdir(join(folder, 'interrupted/geth'))).toEqual([]);
    const left = (await listProcesses()).filter(({ line }) =>
      line.includes(`--datadir ${join(folder, 'interrupted')}`),
    );
    expect(left).toEqual([]);
  });

  test('a chain restore reports that the Ethereum client is not installed before it creates anything', async () => {
    const args = ['restore', 'apply', 'good.json', '--to', 'none', '--public-key', 'public-key.pem'];
    const { exit, json } = await cli([...args, '--genesis', 'genesis.json', '--binary', './no-such-client']);
    expect([exit, json()]).toMatchObject([2, { error: { name: 'ClientMissing' } }]);
    expect(existsSync(join(folder, 'none'))).toBe(false);
  });
});

describe('restore test of a chain', () => {
  beforeAll(async () => {
    await writeFile(join(folder, 'signing-key.pem'), fixture.keys.privateKey, { mode: 0o600 });
    await writeFile(
      join(folder, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: consortium
    protocol: ethereum
    client: geth
    monitor: { rpc: http://127.0.0.1:1 }
    validators: [{ name: bank-a, rpc: http://127.0.0.1:1 }]
    restore: { genesis: ./genesis.json, binary: ./toy-geth }
`,
    );
    await mkdir(join(folder, 'drills'));
  });

  /** Of the world as it is by now. */
  const headNow = () => {
    const number = fixture.node.chain.blocks.length - 1;
    return JSON.stringify({
      number: `0x${number.toString(16)}`,
      hash: fixture.node.chain.hashes[number],
      stateRoot: `0x${'00'.repeat(32)}`,
    });
  };
  const drill = (env: Readonly<Record<string, string>> = {}) =>
    cli(['drill', '--dir', 'drills'], { TOY_HEAD: headNow(), ...env });

  test('a chain’s restore test stores a signed result in the vault', async () => {
    const { exit, json } = await drill();
    expect([exit, json()]).toMatchObject([
      0,
      { code: 'DRILL_PASSED', set: 'consortium/3', record: 'drills/consortium/00000001.json' },
    ]);
    const trust = await resolveTrustedKeys(createFolderVault(join(folder, 'vault')), [fixture.keys.publicKey]);
    const record = await readNewestDrillIfTrusted(createFolderVault(join(folder, 'vault')), 'consortium', trust);
    expect(record?.steps.map(({ name }) => name)).toEqual([
      'follow the recovery',
      'prove the history',
      'make an empty chain',
      'import blocks 0 to 13',
      'check the head',
    ]);
    expect(record?.rtoMilliseconds).toBeGreaterThan(0);
    expect(await readdir(join(folder, 'drills'))).toEqual([]);
  });

  test('a restore test fails if the chain cannot be restored, and records that', async () => {
    const { exit, json } = await drill({ TOY_STATELESS: '1' });
    expect([exit, json()]).toMatchObject([1, { code: 'DRILL_FAILED', outcome: 'failed' }]);
    expect(json()['record']).toBe('drills/consortium/00000002.json');
    expect(await readdir(join(folder, 'drills'))).toEqual([]);
  });

  test('a chain’s restore test fails if a block file’s metadata was changed after the backup', async () => {
    const record = join(folder, 'vault/chain/consortium/records/one-block-0-3.rlp.zst.json');
    const text = await readFile(record, 'utf8');
    await writeFile(record, text.replace('"transactions":8', '"transactions":9'));
    const { exit, json } = await drill();
    await writeFile(record, text);
    expect([exit, json()]).toMatchObject([1, { code: 'DRILL_FAILED' }]);
    expect(JSON.stringify(json()['steps'])).toContain('is not the record that was signed');
  });

  test('a chain’s restore test neither passes nor fails if the Ethereum client does not start', async () => {
    const { exit, json } = await drill({ TOY_HEAD: 'no JSON' });
    expect([exit, json()]).toMatchObject([3, { code: 'DRILL_UNKNOWN', outcome: 'unknown' }]);
  });
});
