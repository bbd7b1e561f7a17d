import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createKeccak256, type Keccak } from '#protocols/ethereum/blocks/keccak.ts';
import { createBlockVerifier } from '#protocols/ethereum/blocks/verify-blocks.ts';
import { type Consensus, parseConsensus } from '#protocols/ethereum/seals/consensus.ts';
import { createSealReaderFactory } from '#protocols/ethereum/seals/seal-reader.ts';
import { createSpareCoreCounter } from '#protocols/ethereum/seals/spare-threads.ts';
import { verifySeals } from '#protocols/ethereum/seals/verify-seals.ts';
import { buildSealedChain, createMembers, type Member, type SealedBlock } from '#test/support/chain/sealed-chain.ts';
import { getCoreCountOptions } from '#test/support/cores.ts';
import { pollUntilDefined } from '#test/support/processes.ts';

const ROOT = join(import.meta.dirname, '../../../..');
const WORKER = join(ROOT, 'src/protocols/ethereum/seals/seal-worker.ts');
const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-seal-threads-'));
afterAll(() => rmSync(folder, { recursive: true }));

type Engine = 'qbft' | 'clique';
const chains: Record<Engine, Uint8Array[]> = { qbft: [], clique: [] };
/** More than the headers of one batch. */
const BATCH_BLOCKS = 60;

/** A third validator is voted in, a stranger seals block 64, and block 66 lists other validators. */
async function buildFaultyChain(protocol: Engine, length: number): Promise<Uint8Array[]> {
  const [a, b, c, stranger] = (await createMembers(4)) as [Member, Member, Member, Member];
  const changes: Record<number, Partial<SealedBlock>> = {
    60: { vote: { on: c, add: true } },
    61: { vote: { on: c, add: true } },
    62: { proposer: c },
    64: protocol === 'clique' ? { proposer: stranger } : { signers: [a, stranger] },
  };
  const listValidators = (number: number) => (number < 62 ? [a, b] : number < 66 ? [a, b, c] : [a, b]);
  return buildSealedChain(
    Array.from({ length }, (_, number) => ({
      protocol,
      validators: listValidators(number),
      proposer: number % 2 === 0 ? a : b,
      ...changes[number],
    })),
  );
}

beforeAll(async () => {
  for (const engine of ['qbft', 'clique'] as const) chains[engine] = await buildFaultyChain(engine, 140);
});

/** Verifies the engine's chain again and again with the same threads, and counts the seals' hashes in this thread. */
async function createVerifier(engine: Engine, module?: string) {
  const consensus = parseConsensus({ config: { [engine]: {} } }) as Consensus;
  const keccak = await createKeccak256();
  let hashes = 0;
  const countingKeccak: Keccak = (...parts) => {
    hashes += 1;
    return keccak(...parts);
  };
  const spareCores = createSpareCoreCounter(2);
  const createReader = await createSealReaderFactory(
    countingKeccak,
    consensus,
    module ? { module, spareCores } : undefined,
  );
  function read(blocks: readonly Uint8Array[]) {
    const reader = createReader();
    const verifier = createBlockVerifier(keccak, 'auto', reader.readBlock);
    for (const block of blocks) verifier.block(block, 0, block.length, 0);
    return () => verifySeals([{ ...verifier.report(), seals: reader.getSpans() }], consensus, true);
  }
  /** `shift` blocks of another file come first, which moves the ends of the batches. */
  function verify(shift = 0) {
    hashes = 0;
    read(chains[engine].slice(0, shift));
    return { found: read(chains[engine])(), hashes };
  }
  return { verify, spareCores };
}

function writeModule(name: string, code: string): string {
  writeFileSync(join(folder, name), code);
  return join(folder, name);
}

test.each([
  ['qbft', ['SealsWrong 64', 'ValidatorsWrong 66']],
  ['clique', ['SealsWrong 64']],
] as const)(
  'checking the signatures of %s finds the same problems with one thread or several',
  async (engine, problems) => {
    const alone = (await createVerifier(engine)).verify();
    expect(alone.found.reports[0]?.problems.map(({ error, block }) => `${error} ${block}`)).toEqual(problems);
    expect(alone.found.ranges[1]).toMatchObject({ from: 62, validators: { length: 3 } });
    const { verify, spareCores } = await createVerifier(engine, WORKER);
    await pollUntilDefined(async () => {
      const { found, hashes } = verify();
      expect(found).toEqual(alone.found);
      return hashes < alone.hashes || undefined;
    }, 'a result from a thread');
    for (let shift = 1; shift < BATCH_BLOCKS; shift++) expect(verify(shift).found).toEqual(alone.found);
    expect(spareCores[0]).toBeGreaterThanOrEqual(0);
    await pollUntilDefined(async () => spareCores[0] === 2 || undefined, 'the end of the idle threads');
  },
);

test('the main thread takes over the signature checks of a hung worker thread', async () => {
  const alone = (await createVerifier('clique')).verify();
  const { verify, spareCores } = await createVerifier('clique', writeModule('hang.js', 'setInterval(() => {}, 1000)'));
  for (let run = 0; run < 5; run++) expect(verify()).toEqual(alone);
  expect(spareCores[0]).toBe(1);
});

test.each([
  ['exit.js', 'process.exit(0)', 'ended without an answer'],
  ['throw.js', 'throw new Error("out of luck")', 'out of luck'],
])('after a worker thread crashes, block signature checks fail instead of passing: %s', async (name, code, message) => {
  const { verify } = await createVerifier('clique', writeModule(name, code));
  const tryVerify = async () => void verify();
  await pollUntilDefined(() => tryVerify().catch((error: unknown) => error), 'an error');
  expect(verify).toThrow(message);
});

test('`chain verify` prints the same on one CPU core and on three', async () => {
  writeFileSync(join(folder, 'chain.rlp'), Buffer.concat(await buildFaultyChain('qbft', 1500)));
  writeFileSync(join(folder, 'genesis.json'), JSON.stringify({ config: { qbft: {} }, gasLimit: 8_000_000 }));
  const args = [join(ROOT, 'bin/ledgerhold.ts'), 'chain', 'verify', 'chain.rlp', '--genesis', 'genesis.json', '--json'];
  const [one, three] = [1, 3].map((cores) =>
    spawnSync(process.execPath, [...getCoreCountOptions(cores), ...args], { cwd: folder, encoding: 'utf8' }),
  );
  expect(one).toMatchObject({ status: 1, stdout: expect.stringMatching(/SealsWrong.*ValidatorsWrong/) });
  expect(three).toMatchObject({ status: 1, stdout: one?.stdout });
});
