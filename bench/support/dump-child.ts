import { ComponentName, Fence, NetworkName, NodeName, Slot } from '../../src/core/names.ts';
import { captureDatabase } from '../../src/features/backup/capture/database-capture.ts';
import { createAgeDecryption, createAgeEncryption, generateAgeIdentity } from '../../src/io/crypto/age.ts';
import { summarizeDump } from '../../src/io/postgres/dumps/reader.ts';
import { enlargeDiskThreadPool } from '../../src/io/threads/disk-threads.ts';
import { createFolderVault } from '../../src/local/folder/folder-vault.ts';
import { canton } from '../../src/protocols/canton/canton.ts';
import { openDecodedArtifactStream } from '../../src/vault/transfer/artifact.ts';

/**
 * Captures the participant's database at `DATABASE_URL` as `backup` does, and reads the dump back. Runs in its own
 * process, so that the peak memory is that of one dump. Argument: the vault's folder.
 */
enlargeDiskThreadPool(process.env);
const vault = createFolderVault(process.argv[2] ?? '');
const { identity, recipient } = await generateAgeIdentity();
const started = performance.now();
const { reading, artifacts } = await captureDatabase(
  {
    source: { url: process.env['DATABASE_URL'] ?? '' },
    protocol: canton,
    registered: undefined,
    bytesPerSecond: undefined,
  },
  {
    network: NetworkName.parse('bench'),
    node: NodeName.parse('validator'),
    slot: Slot.parse('bench'),
    fence: Fence.parse(1),
    component: ComponentName.parse('participant'),
    role: 'participant',
    prefix: 'sets/validator/runs/bench/1/',
    protocol: 'canton',
  },
  { vault, encryption: createAgeEncryption([recipient]), clock: { now: () => new Date() }, env: process.env },
  { signal: AbortSignal.any([]), progress: () => {} },
);
const seconds = (performance.now() - started) / 1000;
const megabytes = Math.round(process.resourceUsage().maxRSS / 1024);
const [artifact] = artifacts;
if (artifact === undefined || reading?.status !== 'known') throw new Error(`no positions: ${JSON.stringify(reading)}`);
const dump = openDecodedArtifactStream(vault, artifact, createAgeDecryption(identity), { reuseBuffer: true });
const { summary } = await summarizeDump(artifact.content, dump);
console.log(JSON.stringify({ seconds, megabytes, bytes: summary.bytes }));
