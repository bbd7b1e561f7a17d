import { randomUUID } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { createChainProgressCallbacks } from '#features/backup/chain/backup.ts';
import { startLedgerApi } from '#test/fakes/canton/ledger-api.ts';
import { type EthereumNode, startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { buildSealedChain, createMembers } from '#test/support/chain/sealed-chain.ts';
import { buildToyChain } from '#test/support/chain/toy-chain.ts';
import { buildBranch } from '#test/support/chain/toy-network.ts';
import { runCli } from '#test/support/cli/cli.ts';
import '#test/support/no-pauses.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';

let nodes: EthereumNode[];
let cwd: string;
let hashes: readonly string[];

/** A monitor and two validators that serve one chain of 30 blocks over HTTP, of which 20 are there. */
beforeEach(async () => {
  const chain = await buildToyChain(buildBranch(30, 1));
  ({ hashes } = chain);
  nodes = [];
  for (const dialect of ['quorum', 'geth', 'json-only'] as const) {
    nodes.push(await startFakeEthereumNode({ blocks: chain.blocks, dialect, head: 19, silenceMs: 200 }));
  }
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-chain-'));
  const [monitor, one, other] = nodes.map(({ url }) => url);
  const keys = generateKeys();
  await writeFile(join(cwd, 'signing-key.pem'), keys.privateKey, { mode: 0o600 });
  await writeFile(join(cwd, 'public-key.pem'), keys.publicKey);
  await writeFile(
    join(cwd, 'ledgerhold.yaml'),
    `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: consortium
    protocol: ethereum
    client: quorum
    enabled: true
    monitor: { rpc: "${monitor}" }
    validators: [ { name: bank-a, rpc: "${one}" }, { name: bank-b, rpc: "${other}" } ]
    blocksPerFile: 8
    compression: zstd
`,
  );
});
afterEach(async () => {
  for (const node of nodes) await node[Symbol.asyncDispose]();
  await rm(cwd, { recursive: true, force: true });
});

const cli = (...args: string[]) => runCli([...args, '--json'], { cwd });

/** A run while the monitor and a validator serve these blocks, with `genesis.json` in the config. */
async function backupOf(blocks: readonly Uint8Array[]): Promise<{ readonly exit: number; readonly json: object }> {
  await using monitor = await startFakeEthereumNode({ blocks, dialect: 'quorum' });
  await using validator = await startFakeEthereumNode({ blocks, dialect: 'geth' });
  const config = join(cwd, 'ledgerhold.yaml');
  const text = (await readFile(config, 'utf8'))
    .replace(/\n {4}restore: .*/, '')
    .replace(/monitor: .*/, `monitor: { rpc: "${monitor.url}" }\n    restore: { genesis: genesis.json }`)
    .replace(/validators: .*/, `validators: [ { name: bank-a, rpc: "${validator.url}" } ]`);
  await writeFile(config, text);
  const { exit, json } = await cli('backup', '--slot', randomUUID());
  return { exit, json: json() };
}

test('a node that stays down is reported once, not at each retry', () => {
  const lines: string[] = [];
  const { onStep } = createChainProgressCallbacks({ report: ({ message }) => void lines.push(message) });
  for (const message of ['a is down', 'a is down', 'b is down']) onStep({ kind: 'unreachable', message });
  expect(lines).toEqual([expect.stringMatching(/^a is down/), expect.stringMatching(/^b is down/)]);
});

describe('the chain of a consortium', () => {
  test('a chain backup names an unreachable node by its address, and continues when it is back', async () => {
    const config = join(cwd, 'ledgerhold.yaml');
    await writeFile(config, `${await readFile(config, 'utf8')}    restore: { genesis: genesis.json }\n`);
    await writeFile(join(cwd, 'genesis.json'), '{"config":{"chainId":1},"gasLimit":"0x1","alloc":{}}');
    nodes[0]?.plan('drop', 'drop', 'drop');
    const { exit, stderr } = await cli('backup');
    const host = new URL(nodes[0]?.url ?? '').host;
    expect([exit, stderr.match(/.*cannot be reached/g)]).toEqual([0, [`the monitor at ${host} cannot be reached`]]);
    expect(stderr).toContain('belongs to another chain');
  });

  test('a chain’s second backup continues from the last block of the first', async () => {
    const first = await cli('backup', '--slot', '2026-11-24T06:00:00Z');
    expect(first.json()).toMatchObject({ code: 'SEALED', node: 'consortium', seq: 1, head: { number: 19 } });
    expect(first.stderr.trimEnd().split('\n')).toContain('the validators agreed on block 19; backing up from block 0');
    for (const node of nodes) node.setHead(25);
    expect((await cli('backup', '--slot', '2026-11-24T12:00:00Z')).json()).toMatchObject({
      seq: 2,
      head: { number: 25 },
    });
    const files = (await cli('history')).json()['files'] as { name: string }[];
    expect(files.map(({ name }) => name)).toEqual([
      ...['0-7', '8-15', '16-19'].map((range) => `2026-11-24T06:00:00Z-block-${range}.rlp.zst`),
      '2026-11-24T12:00:00Z-block-20-25.rlp.zst',
    ]);
    const door = ['--vault', join(cwd, 'vault'), '--public-key', join(cwd, 'public-key.pem')];
    for (const depth of [[], ['--all'], ['--deep', '--all'], ['--quick']]) {
      const verified = await cli('verify', ...depth, ...door);
      expect(verified.json()).toMatchObject({
        status: 'proven',
        chains: [{ files: 4, head: { number: 25, hash: hashes[25] } }],
      });
      expect(verified.exit).toBe(0);
    }
  });

  test('the list of a chain’s backups can be printed in Kaleido’s JSON format', async () => {
    await cli('backup', '--slot', '2026-11-24T06:00:00Z');
    const result = await runCli(['history', '--format', 'kaleido'], { cwd });
    expect(JSON.parse(result.stdout)).toMatchObject({
      latest_backup: expect.stringMatching(/^20/),
      provider: 'quorum',
      history: [
        {
          file: '2026-11-24T06:00:00Z-block-0-7.rlp.zst',
          canonical_chain: true,
          raftSwapFile: false,
          start_block: { block: 0, hash: hashes[0], parent_hash: `0x${'0'.repeat(64)}` },
          end_block: { block: 7, hash: hashes[7], parent_hash: hashes[6] },
        },
        { start_block: { block: 8, parent_hash: hashes[7] } },
        { end_block: { block: 19 } },
      ],
    });
  });

  test('a chain backup stores nothing while a validator is down, and reports why', async () => {
    const [, , other] = nodes;
    await other?.[Symbol.asyncDispose]();
    nodes.pop();
    const failed = await cli('backup');
    expect(failed.exit).toBe(4);
    expect(failed.json()).toMatchObject({
      error: { name: 'ConsensusStalled', message: expect.stringContaining('bank-b') },
    });
    expect((await cli('history')).json()).toMatchObject({ error: { name: 'UsageError' } });
  });

  test('an interrupted first backup of a chain leaves nothing that passes verification', async () => {
    nodes[0]?.spoil(12, 'odd');
    expect((await cli('backup', '--slot', 'one')).exit).not.toBe(0);
    const verified = await cli('verify', '--deep', '--all');
    expect(verified.exit).toBe(3);
    expect(verified.json()).toMatchObject({ status: 'unknown', chains: [], findings: [{ code: 'NOTHING_TO_PROVE' }] });
  });

  test('`history` refuses a node name that is not in the vault', async () => {
    await cli('backup', '--slot', 'one');
    const result = await cli('history', '--node', 'consortiun', '--format', 'kaleido');
    expect(result.exit).toBe(2);
    expect(result.json()).toMatchObject({ error: { message: expect.stringContaining('no chain consortiun') } });
  });

  test('a mistyped node URL is not printed, since it may contain an API key', async () => {
    const config = join(cwd, 'ledgerhold.yaml');
    const text = (await readFile(config, 'utf8')).replace(/monitor: .*/, 'monitor: { rpc: "htps://x/v3/sentinel" }');
    await writeFile(config, text);
    const { exit, stdout, stderr } = await cli('doctor');
    expect(exit).toBe(2);
    expect(stdout + stderr).toContain('nodes[0].monitor.rpc');
    expect(stdout + stderr).not.toContain('sentinel');
  });

  test('verify finds a flipped bit, and names the file', async () => {
    await cli('backup', '--slot', 'one');
    const file = join(cwd, 'vault/chain/consortium/one-block-8-15.rlp.zst');
    const bytes = await readFile(file);
    bytes[bytes.length >> 1] = (bytes[bytes.length >> 1] ?? 0) ^ 1;
    await rm(file);
    await writeFile(file, bytes);
    const verified = await cli('verify', '--deep', '--all');
    expect(verified.exit).toBe(1);
    expect(JSON.stringify(verified.json())).toContain('chain/consortium/one-block-8-15.rlp.zst');
  });

  test('given a genesis file, backup refuses blocks with too few validator signatures', async () => {
    const validators = await createMembers(4);
    const block = { protocol: 'qbft', validators } as const;
    const grown = await buildSealedChain(Array.from({ length: 20 }, () => block));
    const blocks = grown.slice(0, 12);
    const short = await buildSealedChain(
      Array.from({ length: 12 }, () => ({ ...block, signers: validators.slice(2) })),
    );
    const genesis = { config: { qbft: {} }, gasLimit: 8_000_000, timestamp: 1_700_000_000 };
    await writeFile(join(cwd, 'genesis.json'), JSON.stringify(genesis));
    expect(await backupOf(short)).toMatchObject({ exit: 1, json: { error: { name: 'SealsWrong' } } });
    for (const chain of [blocks, grown]) expect(await backupOf(chain)).toMatchObject({ exit: 0 });
    const verified = await cli('verify', '--deep', '--all');
    expect(verified.exit).toBe(0);
    expect(JSON.stringify(verified.json()['chains'])).toContain('signed by 4 of 4 validators');
    // It reads only the newest files, which do not have block 0.
    const newest = await cli('verify');
    expect([newest.exit, newest.stderr]).toEqual([0, expect.not.stringContaining('another chain')]);

    await writeFile(join(cwd, 'genesis.json'), JSON.stringify({ config: { qbft: {} }, gasLimit: 1 }));
    const other = await cli('verify', '--deep', '--all');
    expect([other.exit, other.stdout]).toEqual([1, expect.stringContaining('belongs to another chain: gasLimit')]);
    await rm(join(cwd, 'genesis.json'));
    expect((await cli('verify', '--deep', '--all')).exit).toBe(0);
    await rm(join(cwd, 'vault/chain/consortium/genesis'), { recursive: true });
    expect((await cli('verify', '--deep', '--all')).exit).toBe(1);
    // The manifests show the loss even without the audit's records.
    await rm(join(cwd, 'vault/losses'), { recursive: true });
    const lost = await cli('verify', '--deep', '--all');
    expect([lost.exit, lost.stdout]).toEqual([1, expect.stringContaining('may not import without that genesis')]);
  });

  test('an auditor verifies the validators’ signatures with the vault, the public key and the genesis', async () => {
    const block = { protocol: 'qbft', validators: await createMembers(4) } as const;
    expect(await backupOf(await buildSealedChain(Array.from({ length: 12 }, () => block)))).toMatchObject({ exit: 0 });
    await rm(join(cwd, 'ledgerhold.yaml'));
    await writeFile(join(cwd, 'ours.json'), JSON.stringify({ config: { qbft: {} }, gasLimit: 8_000_000 }));
    await writeFile(join(cwd, 'other.json'), JSON.stringify({ config: { qbft: {} }, gasLimit: 1 }));
    const audit = async (...args: string[]) => {
      const { exit, stdout } = await cli('verify', '--vault', 'vault', '--public-key', 'public-key.pem', ...args);
      return [exit, stdout];
    };
    const says = (exit: number, text: string) => [exit, expect.stringContaining(text)];

    expect(await audit()).toEqual(says(0, '"SEALS"'));
    for (const word of ['ours.json', 'consortium=ours.json'])
      expect(await audit('--genesis', word)).toEqual(says(0, 'signed by 4 of 4 validators'));
    expect(await audit('--genesis', 'other.json')).toEqual(says(1, 'belongs to another chain'));
    expect(await audit('--genesis', 'none.json')).toEqual(says(2, 'none.json is missing'));
    expect(await audit('--genesis', 'ours.json', 'other.json')).toEqual(says(2, 'not clear which chain'));
    expect(await audit('--quick', '--genesis', 'ours.json')).toEqual(says(2, 'cannot be used with --quick'));
  });

  test('backups of a Clique chain still pass the block signature check after a chain reorganization', async () => {
    const signers = await createMembers(3);
    /** Each signer waits for another one; from `at` on, they take turns in the other direction. */
    const chain = (length: number, at: number) =>
      buildSealedChain(
        Array.from({ length }, (_, n) => {
          const proposer = signers[(n < at ? n : 2 * at - n + 3 * length) % 3];
          return { protocol: 'clique', validators: signers, ...(proposer && { proposer }) } as const;
        }),
      );
    await writeFile(join(cwd, 'genesis.json'), JSON.stringify({ config: { clique: {} }, gasLimit: 8_000_000 }));
    for (const blocks of [await chain(16, 99), await chain(20, 9)]) {
      expect(await backupOf(blocks)).toMatchObject({ exit: 0 });
    }
    const verified = await cli('verify', '--deep', '--all');
    expect(verified.json()).toMatchObject({ code: 'PROVEN_DEEP', chains: [{ orphaned: 1 }] });

    // Beside sets, only the newest run is read. Its blocks do not say who the signers are.
    await using api = await startLedgerApi();
    const config = join(cwd, 'ledgerhold.yaml');
    const users = `{ name: users, protocol: canton-users, ledgerApi: "${api.origin}" }`;
    await writeFile(config, `${await readFile(config, 'utf8')}  - ${users}\n`);
    expect((await cli('backup', '--node', 'users')).json()).toMatchObject({ code: 'SEALED' });
    expect((await cli('verify')).json()).toMatchObject({
      code: 'PROVEN',
      chains: [{ filesSkipped: 2, findings: [{ level: 'note', code: 'BLOCKS_UNKNOWN' }, {}] }],
    });
  });

  test('serve backs up a chain once per scheduled time, and reports its status', async () => {
    const before = await cli('status');
    expect(before.json()).toMatchObject({
      code: 'NO_SETS',
      chains: [{ node: 'consortium', last: null, overdue: false }],
    });
    const served = await cli('serve', '--once');
    expect(served.json()).toMatchObject({ code: 'SERVED' });
    expect(served.stderr).toContain('agreed on block 19');
    const again = await cli('serve', '--once');
    expect(again.json()).toMatchObject({ code: 'SERVED' });
    expect(again.stderr).not.toContain('agreed on');
    expect((await runCli(['status'], { cwd })).stdout).toMatch(/^consortium can be restored.*needs its genesis file/);
    expect((await cli('status')).json()).toMatchObject({
      code: 'ON_TIME',
      chains: [{ files: 3, orphaned: 0, overdue: false, inProgress: null, last: { seq: 1, head: { number: 19 } } }],
    });
  });

  test('`doctor` reports a chain whose backups are turned off as not checked', async () => {
    const file = join(cwd, 'ledgerhold.yaml');
    await writeFile(file, (await readFile(file, 'utf8')).replace('enabled: true', 'enabled: false'));
    expect((await cli('doctor')).stdout).toContain('consortium is not enabled, and was not checked');
  });

  test('a config that gives two validators the same RPC address is refused', async () => {
    const file = join(cwd, 'ledgerhold.yaml');
    await writeFile(file, (await readFile(file, 'utf8')).replaceAll(nodes[2]?.url ?? '', nodes[1]?.url ?? ''));
    const refused = await cli('plan');
    expect([refused.exit, refused.stdout]).toEqual([2, expect.stringContaining('so they are one node')]);
  });

  test('`plan` previews a chain’s backup without contacting its nodes', async () => {
    const planned = await cli('plan');
    expect(planned.json()).toMatchObject({
      code: 'PLANNED',
      chains: [
        { node: 'consortium', next: 0, everySeconds: 21_600, validators: ['bank-a', 'bank-b'], agreement: 'all' },
      ],
    });
    expect(nodes.flatMap(({ requests }) => requests)).toEqual([]);
    const healthy = await cli('doctor', '--verbose');
    expect(healthy.stdout).toContain('has complete blocks, from genesis on');
    const [foreign] = (await buildToyChain(buildBranch(1, 9))).blocks;
    nodes[2]?.spoil(0, { bytes: foreign ?? new Uint8Array(), hash: `0x${'9'.repeat(64)}` });
    const sick = await cli('doctor');
    expect(sick.exit).not.toBe(0);
    expect(sick.stdout).toContain('bank-b is on another chain');
  });
});
