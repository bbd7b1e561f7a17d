import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Fence } from '#core/names.ts';
import { noEncryption } from '#io/crypto/no-encryption.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { buildToyRun, createToySteps, generateKeys, toyProtocol } from '#test/support/sets/toy-sets.ts';
import { storeArtifact } from '#vault/transfer/artifact.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import type { BenchResult } from '../result.ts';
import { chooseSize } from '../support/size.ts';

const MEGABYTES = chooseSize(512, 1);
const ROUNDS = chooseSize(3, 1);

/** How fast `verify` reads, against `sha256sum` of the same file. */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-verify-bytes-'));
  try {
    const vault = createFolderVault(folder);
    const keys = generateKeys();
    const { key } = await sealLargeSet(vault, keys);
    const ours: number[] = [];
    const peer: number[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      peer.push(await measureMegabyteRate(async () => void execFileSync('sha256sum', [join(folder, key)])));
      ours.push(await measureMegabyteRate(() => assertVaultValid(vault, keys.publicKey)));
    }
    const best = { ours: Math.max(...ours), peer: Math.max(...peer) };
    return {
      name: 'verify-bytes',
      unit: 'MB/s',
      ours: best.ours,
      peer: { name: 'sha256sum', value: best.peer },
      ratio: best.ours / best.peer,
      limit: { name: '0.8 × sha256sum', value: 0.8 * best.peer },
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function sealLargeSet(vault: ReturnType<typeof createFolderVault>, keys: ReturnType<typeof generateKeys>) {
  const steps = createToySteps({ vault, keys }, buildToyRun('large'));
  await steps.claim();
  const options = { content: 'toy', compress: 'none', encryption: noEncryption, context: {} } as const;
  const artifact = await storeArtifact(
    vault,
    'sets/toy-1/runs/large/1/ledger.large.bin',
    generateRandomBlocks(),
    options,
  );
  const { captures } = steps.ports;
  const { finish } = captures;
  Object.assign(captures, {
    finish: async (handle: string) => {
      const captured = await finish(handle);
      return handle.includes('"ledger"') ? { ...captured, artifacts: [...captured.artifacts, artifact] } : captured;
    },
  });
  await steps.capture(1);
  await steps.seal(Fence.parse(1));
  return artifact;
}

async function* generateRandomBlocks(): AsyncIterable<Uint8Array> {
  const block = randomBytes(1024 * 1024);
  for (let n = 0; n < MEGABYTES; n++) yield block;
}

async function assertVaultValid(vault: ReturnType<typeof createFolderVault>, publicKey: string): Promise<void> {
  const lookupProtocol = () => toyProtocol;
  const { status, sets, findings } = await verifyVault({
    vault,
    publicKeys: [publicKey],
    lookupProtocol,
    depth: 'bytes',
  });
  if (status !== 'proven') throw new Error(`${status}, not proven: ${JSON.stringify({ sets, findings })}`);
}

async function measureMegabyteRate(work: () => Promise<void>): Promise<number> {
  const started = performance.now();
  await work();
  return (MEGABYTES * 1.048576) / ((performance.now() - started) / 1000);
}
