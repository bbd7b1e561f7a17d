import { execFileSync, spawn } from 'node:child_process';
import { randomFillSync } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { ComponentName, Fence, NetworkName, NodeName, Slot } from '#core/names.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import { storeChunks } from '#features/backup/capture/chunks.ts';
import { createAgeDecryption, createAgeEncryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { enlargeDiskThreadPool } from '#io/threads/disk-threads.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { REQUIRED_ENTRIES, splitDataFolderIntoTarChunks } from '#protocols/multichain/state/files.ts';
import { RECORD_PATH, STATE_CONTENT } from '#protocols/multichain/state/reading.ts';
import { openDecodedArtifactStream } from '#vault/transfer/artifact.ts';
import type { BenchResult } from '../result.ts';
import { computeMedian, measureInterleaved, measureSeconds } from '../support/rounds.ts';
import { chooseSize } from '../support/size.ts';

/** To use another size: MEGABYTES=10240 ROUNDS=1 npm run bench -- multichain-state. */
const MEGABYTES = Number(process.env['MEGABYTES'] ?? chooseSize(512, 2));
/** The size at which a node starts a new block file. */
const FILE_MEGABYTES = 128;
/** An odd count, so that the median is a measured value. */
const ROUNDS = Number(process.env['ROUNDS'] ?? chooseSize(7, 1));
const MIN_RATIO = 0.6;

/** Measures storing a stopped node's data folder in a vault, encrypted and hashed, against `tar | zstd -1`. */
export async function run(): Promise<BenchResult> {
  enlargeDiskThreadPool(process.env);
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-bench-'));
  try {
    const data = join(folder, 'data');
    fillDataFolder(data);
    // Flush now, so that no measurement pays for these writes.
    execFileSync('sync');
    const { identity, recipient } = await generateAgeIdentity();
    const encryption = createAgeEncryption([recipient]);
    const openVault = () => createFolderVault(join(folder, 'vault'));
    let artifact: Artifact | undefined;
    let memory = 0;
    const kinds = {
      ours: async () => {
        const pieces = await splitDataFolderIntoTarChunks(data, { path: RECORD_PATH, bytes: Buffer.from('{}') });
        const form = { name: '.tar', content: STATE_CONTENT, earlier: new Map(), recipients: sha256(Buffer.from('')) };
        const ports = { vault: openVault(), encryption, clock: { now: () => new Date() }, env: {} };
        artifact = await storeChunks(ports, order, pieces, form);
      },
      peer: async () => {
        const command = 'tar -cf - -C "$1" . | zstd -q -1 -o "$2"';
        execFileSync('sh', ['-c', command, 'sh', data, join(folder, 'peer')], {
          stdio: ['ignore', 'ignore', 'inherit'],
        });
      },
    };
    const seconds = await measureInterleaved(ROUNDS, ['ours', 'peer'], async (kind, round) => {
      const elapsed = await measureSeconds(kinds[kind]);
      if (kind === 'ours' && round === ROUNDS - 1 && artifact !== undefined) {
        // Read first, so that neither reading back nor the mock replica is counted.
        memory = Math.round(process.resourceUsage().maxRSS / 1024);
        await assertSameAsFolder(openDecodedArtifactStream(openVault(), artifact, createAgeDecryption(identity)), data);
      }
      rmSync(join(folder, kind === 'ours' ? 'vault' : 'peer'), { recursive: true });
      return elapsed;
    });
    console.error(`this process was ${memory} MB at most; ${await measureReplicaDowntime()}`);
    const ours = MEGABYTES / computeMedian(seconds.ours);
    const peer = MEGABYTES / computeMedian(seconds.peer);
    return {
      name: 'multichain-state',
      unit: 'MiB/s',
      ours,
      ratio: ours / peer,
      peer: { name: 'tar | zstd -1', value: peer },
      limit: { name: `${MIN_RATIO} × that`, value: MIN_RATIO * peer },
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Lets `tar` compare the archive's block files with those in the folder. */
async function assertSameAsFolder(archive: AsyncIterable<Uint8Array>, data: string): Promise<void> {
  const tar = spawn('tar', ['--compare', '-f', '-', '-C', data, 'blocks'], { stdio: ['pipe', 'inherit', 'inherit'] });
  const [[status]] = await Promise.all([once(tar, 'close'), pipeline(archive, tar.stdin)]);
  if (status !== 0) throw new Error('the stored state differs from the folder');
}

/** Backs up a mock replica that stops and starts as a real process, and describes how long it was down. */
async function measureReplicaDowntime(): Promise<string> {
  const { startReplicaFixture } = await import('#test/support/multichain/multichain-replica.ts');
  await using fixture = await startReplicaFixture(randomFillSync(Buffer.alloc(chooseSize(64, 1) * 2 ** 20)));
  const { set } = await fixture.json('backup');
  const { signed } = (await fixture.json('show', String(set))) as { signed: { facts: Record<string, string> } };
  const { 'state.secondsStopped': stopped, 'state.secondsCopied': copied } = signed.facts;
  return `a replica was stopped for ${stopped} s, ${copied} s of it for copying`;
}

const order = {
  network: NetworkName.parse('bench'),
  node: NodeName.parse('replica'),
  slot: Slot.parse('bench'),
  fence: Fence.parse(1),
  component: ComponentName.parse('state'),
  role: 'state',
  prefix: 'sets/replica/runs/bench/1/',
  protocol: 'multichain',
};

/** Writes fake block files. As in real blocks, two thirds of the bytes (hashes, signatures) are incompressible. */
function fillDataFolder(data: string): void {
  mkdirSync(data);
  for (const name of REQUIRED_ENTRIES) {
    if (name.endsWith('.dat')) writeFileSync(join(data, name), name);
    else mkdirSync(join(data, name), { recursive: true });
  }
  const block = Buffer.alloc(2 ** 20, 'OP_DUP OP_HASH160 OP_EQUALVERIFY OP_CHECKSIG ');
  for (let at = 0; at < MEGABYTES; at += 1) {
    randomFillSync(block, 0, 680 * 1024);
    const name = `blk${String(Math.floor(at / FILE_MEGABYTES)).padStart(5, '0')}.dat`;
    writeFileSync(join(data, 'blocks', name), block, { flag: 'a' });
  }
}
