import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { splitBlocks } from '#protocols/ethereum/blocks/split-blocks.ts';
import { type EthereumNode, startFakeEthereumNode } from '../fakes/chain/ethereum-node.ts';
import { runCli } from '../support/cli/cli.ts';
import { readFixture } from '../support/fixtures.ts';
import '../support/no-pauses.ts';
import { generateKeys } from '../support/sets/toy-sets.ts';

/** Bytes of blocks as each node of a real QBFT network served them: committed seals differ, hashes do not. */
const SERVED = ['chain-node0.rlp', 'chain-node1.rlp', 'live-getBlockRlp-node0.rlp', 'chain-node1.rlp'];
const HEIGHT = 136;

async function blocksIn(name: string): Promise<Uint8Array[]> {
  const blocks: Uint8Array[] = [];
  for await (const block of splitBlocks(Readable.from(readFixture(`private-chains/qbft/${name}`)))) blocks.push(block);
  return blocks.slice(0, HEIGHT + 1);
}

describe('a recorded QBFT network of four, that grows while it is backed up', () => {
  let served: Uint8Array[][];
  let nodes: EthereumNode[];
  let cwd: string;
  let slot = 0;

  beforeAll(async () => {
    served = await Promise.all(SERVED.map(blocksIn));
    nodes = await Promise.all(
      served.map((blocks) => startFakeEthereumNode({ blocks, dialect: 'quorum', head: 10, silenceMs: 200 })),
    );
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-network-'));
    const keys = generateKeys();
    await writeFile(join(cwd, 'signing-key.pem'), keys.privateKey, { mode: 0o600 });
    await configure('all');
  });
  afterAll(async () => {
    for (const node of nodes) await node[Symbol.asyncDispose]();
    await rm(cwd, { recursive: true, force: true });
  });

  const configure = (agreement: string) =>
    writeFile(
      join(cwd, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: consortium
    protocol: ethereum
    client: quorum
    monitor: { rpc: "${nodes[0]?.url}" }
    validators: [ ${nodes.map(({ url }, n) => `{ name: bank-${n}, rpc: "${url}" }`).join(', ')} ]
    agreement: ${agreement}
    blocksPerFile: 20
`,
    );
  const setHead = (head: number, of = nodes) => of.forEach((node) => node.setHead(Math.min(head, HEIGHT)));
  const cli = async (...args: string[]) => {
    const { exit, json } = await runCli([...args, '--json'], { cwd });
    return {
      exit,
      ...(json() as { code?: string; head?: { number: number }; error?: { name: string; message: string } }),
    };
  };
  const backup = () => cli('backup', '--slot', `run-${++slot}`);

  test('each chain backup exports blocks up to the current height, without a gap', async () => {
    let head = 10;
    let highest = 10;
    const growing = setInterval(() => setHead((head = Math.min(head + 1, highest))), 25);
    try {
      const heights: number[] = [];
      for (let n = 0; n < 5; n++) {
        // As much as a run may see come, however slow this machine is.
        highest += 15;
        const { code, head: end } = await backup();
        expect(code).toBe('SEALED');
        heights.push(end?.number ?? -1);
      }
      expect(heights).toEqual(heights.toSorted((a, b) => a - b));
      expect(new Set(heights).size).toBeGreaterThan(2);
    } finally {
      clearInterval(growing);
    }
    setHead(90);
    expect(await backup()).toMatchObject({ head: { number: 90 } });
    expect(await cli('verify', '--all', '--deep')).toMatchObject({ exit: 0, code: 'PROVEN_DEEP' });
  });

  test('a chain backup saves blocks only as far as a lagging validator has them, and the rest later', async () => {
    setHead(100);
    nodes[2]?.setHead(95);
    expect(await backup()).toMatchObject({ code: 'SEALED', head: { number: 95 } });
    nodes[2]?.setHead(87);
    setHead(
      105,
      [nodes[0], nodes[1], nodes[3]].filter((node) => node !== undefined),
    );
    const stalled = await backup();
    expect(stalled).toMatchObject({ exit: 4, error: { name: 'ConsensusStalled' } });
    expect(stalled.error?.message).toContain('bank-2 has no block 95');
    setHead(105);
    expect(await backup()).toMatchObject({ code: 'SEALED', head: { number: 105 } });
  });

  test('the block export stops before the first block where one validator is on another fork', async () => {
    setHead(115);
    for (let number = 110; number <= 115; number++) {
      const hash = `0x${number.toString(16).padStart(64, 'f')}`;
      nodes[3]?.spoil(number, { bytes: served[0]?.[number] ?? new Uint8Array(), hash });
    }
    expect(await backup()).toMatchObject({ code: 'SEALED', head: { number: 109 } });
    const stalled = await backup();
    expect(stalled).toMatchObject({ exit: 4, error: { name: 'ConsensusStalled' } });
    expect(stalled.error?.message).toMatch(/bank-3 has \w+ for block 110: it is on another branch/);
  });

  test('a chain backup reports a stopped validator, and skips it if the config allows', async () => {
    await nodes[3]?.[Symbol.asyncDispose]();
    const stalled = await backup();
    expect(stalled).toMatchObject({ exit: 4, error: { name: 'ConsensusStalled' } });
    expect(stalled.error?.message).toContain('bank-3');
    await configure('3');
    setHead(130, nodes.slice(0, 3));
    expect(await backup()).toMatchObject({ code: 'SEALED', head: { number: 130 } });
  });

  test('a chain’s backups pass `verify --deep` and cover every block without a gap', async () => {
    expect(await cli('verify', '--all', '--deep')).toMatchObject({ exit: 0, code: 'PROVEN_DEEP' });
    const { json } = await runCli(['history', '--json'], { cwd });
    const files = json()['files'] as { start: { number: number }; end: { number: number } }[];
    const gaps = files.filter(({ start }, n) => start.number !== (files[n - 1]?.end.number ?? -1) + 1);
    expect(gaps).toEqual([]);
    expect(files.at(-1)?.end.number).toBe(130);
  });
});
