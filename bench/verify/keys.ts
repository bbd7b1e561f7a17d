import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { secp256k1 as noble } from '@noble/curves/secp256k1.js';
import secp256k1 from 'secp256k1';
import { runInWorkerThreads } from '#io/threads/worker-pool.ts';
import type { ChainFileReport } from '#protocols/ethereum/report.ts';
import { parseConsensus } from '#protocols/ethereum/seals/consensus.ts';
import type { RecoverKey } from '#protocols/ethereum/seals/signer.ts';
import { loadWasmKeyRecovery } from '#protocols/ethereum/seals/wasm-recovery.ts';
import type { VerifyFileTask } from '#protocols/ethereum/verify-file-worker.ts';
import { buildSealedChain, createMembers } from '#test/support/chain/sealed-chain.ts';
import type { BenchResult } from '../result.ts';
import { chooseSize } from '../support/size.ts';

const VALIDATORS = 4;
const BLOCKS = chooseSize(500, 5);
/** How often the blocks are repeated in a file. Their seals are recovered again each time. */
const TIMES = chooseSize(20, 2);
const PEER_SEALS = chooseSize(300, 3);
const WASM_SEALS = chooseSize(3000, 3);
const ROUNDS = chooseSize(3, 1);
const MIN_RATIO = 15;

/** Measures seals verified per second as part of full block verification in one thread, against key recovery alone. */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-verify-keys-'));
  try {
    const validators = await createMembers(VALIDATORS);
    const blocks = await buildSealedChain(Array.from({ length: BLOCKS }, () => ({ protocol: 'qbft', validators })));
    const file = join(folder, 'chain.rlp');
    writeFileSync(file, Buffer.concat(Array.from({ length: TIMES }, () => blocks).flat()));
    const one: number[] = [];
    const peer: number[] = [];
    const wasm: number[] = [];
    const recoverByWasm = await loadWasmKeyRecovery();
    for (let round = 0; round < ROUNDS; round++) {
      peer.push(measurePeerRate());
      wasm.push(measureWasmRate(recoverByWasm));
      one.push(await measureSealRate(file));
    }
    const best = { one: Math.max(...one), peer: Math.max(...peer), wasm: Math.max(...wasm) };
    console.log(`WebAssembly, recovery alone              ${(best.wasm / best.peer).toFixed(1)} × @noble/curves`);
    return {
      name: 'verify-keys',
      unit: 'seals/s',
      ours: best.one,
      peer: { name: '@noble/curves, recovery alone', value: best.peer },
      ratio: best.one / best.peer,
      limit: { name: `${MIN_RATIO} × @noble/curves`, value: MIN_RATIO * best.peer },
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Thread startup is included in the time. */
async function measureSealRate(file: string): Promise<number> {
  const consensus = parseConsensus({ config: { qbft: {} } });
  if (consensus === undefined) throw new Error('the genesis is not read');
  const started = performance.now();
  const reports = await runInWorkerThreads<VerifyFileTask, readonly ChainFileReport[]>(
    [{ file, rule: 'auto', consensus }],
    {
      module: pathToFileURL(join(import.meta.dirname, '../../src/protocols/ethereum/verify-file-worker.ts')),
      threads: 1,
      signal: new AbortController().signal,
      onStart: () => {},
      onProgress: () => {},
      onEnd: () => {},
      toError: (_task, { message }) => new Error(message),
    },
  );
  const seconds = (performance.now() - started) / 1000;
  return reports.flat().reduce((sum, report) => sum + countRecoveredSeals(report), 0) / seconds;
}

function countRecoveredSeals({ seals = [] }: ChainFileReport): number {
  const groups = seals.flatMap((span) => span.groups);
  const count = groups.reduce((sum, { signers, blocks }) => sum + signers.length * blocks, 0);
  if (count === VALIDATORS * (BLOCKS - 1) * TIMES && groups.every(({ signers }) => !signers.includes(''))) return count;
  throw new Error(`only ${count} seals were recovered`);
}

const HASH = new Uint8Array(32).fill(7);
const SEAL = secp256k1.ecdsaSign(HASH, new Uint8Array(32).fill(9));

function measurePeerRate(): number {
  const { signature, recid } = SEAL;
  return measureRecoveryRate(PEER_SEALS, () =>
    noble.Signature.fromBytes(signature, 'compact').addRecoveryBit(recid).recoverPublicKey(HASH).toBytes(false),
  );
}

/** WebAssembly is the fallback on platforms without a native binary, such as ARM. */
const measureWasmRate = (recoverKey: RecoverKey): number =>
  measureRecoveryRate(WASM_SEALS, () => recoverKey(HASH, SEAL.signature, SEAL.recid === 0 ? 0 : 1));

function measureRecoveryRate(times: number, recover: () => Uint8Array | undefined): number {
  const started = performance.now();
  for (let n = 0; n < times; n++) if (recover() === undefined) throw new Error('no key was recovered');
  return times / ((performance.now() - started) / 1000);
}
