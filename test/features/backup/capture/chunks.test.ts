import { randomBytes } from 'node:crypto';
import { describe, expect, test } from '@jest/globals';
import { ComponentName, Fence, Instant } from '#core/names.ts';
import type { CaptureOrder, Captures } from '#core/ports.ts';
import type { ChunkSizes } from '#core/sets/chunks.ts';
import { Captured } from '#core/sets/receipts.ts';
import { readReusableChunks, storeChunks } from '#features/backup/capture/chunks.ts';
import { createAgeDecryption, createAgeEncryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { ArtifactChunk } from '#protocols/contracts/fetched.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { buildToyRun, createToySteps, generateKeys, toyProtocol } from '#test/support/sets/toy-sets.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { readManifest, readReceipts } from '#vault/logs/manifests.ts';
import { applyRetention, planRetention } from '#vault/retention/retain.ts';
import { expireSet } from '#vault/sets/expire.ts';
import { openDecodedArtifactStream } from '#vault/transfer/artifact.ts';
import { verifyVault } from '#vault/verify/verify.ts';

const keys = generateKeys();
const { identity, recipient } = await generateAgeIdentity();
const encryption = createAgeEncryption([recipient]);
const hour = (n: number) => new Date(Date.UTC(2026, 10, 1, n));

/** Files by name. One whose name begins with `log` changes with each run. */
type Files = Readonly<Record<string, string>>;

const piecesOf = (files: Files): ArtifactChunk[] =>
  Object.entries(files).map(([name, text]) => ({
    ...(!name.startsWith('log') && { same: `${name} ${text.length}` }),
    bytes: async function* () {
      yield Buffer.from(text);
    },
  }));

/** What the last run has told of its progress. */
let progress: number[] = [];
let size: ChunkSizes | undefined;

/** A set whose component `app` is stored in pieces. */
async function backup(vault: MemoryVault, n: number, files: Files, recipients = 'one'): Promise<void> {
  const now = () => hour(n);
  progress = [];
  const steps = createToySteps({ vault, keys, now }, buildToyRun(now().toISOString().replace('.000', '')));
  const { captures } = steps.ports;
  const inPieces: Captures = {
    ...captures,
    finish: async (handle) => {
      const order = JSON.parse(handle) as CaptureOrder;
      const captured = await captures.finish(handle);
      if (order.component !== 'app') return captured;
      const digest = sha256(Buffer.from(recipients));
      const earlier = await readReusableChunks(vault, order, digest);
      const ports = { vault, encryption, clock: { now }, env: {} };
      const onBytes = (bytes: number) => progress.push(bytes);
      const onStored = (all: ChunkSizes) => {
        size = all;
      };
      const form = { name: '.tar', content: 'toy', earlier, recipients: digest, onBytes, onStored };
      const artifact = await storeChunks(ports, order, piecesOf(files), form);
      return Captured.parse({ ...captured, startedAt: Instant.parse(now().toISOString()), artifacts: [artifact] });
    },
  };
  Object.assign(steps.ports, { captures: inPieces });
  await steps.claim();
  await steps.capture();
  await steps.seal();
}

/** In the order of the runs and of their files: pieces are stored side by side, and any may end first. */
const stored = (vault: MemoryVault): string[] =>
  [...vault.objects.keys()].filter((key) => key.includes('/pieces/')).sort();

async function read(vault: MemoryVault, seq: number): Promise<string> {
  const app = (await readManifest(vault, 'toy-1', seq))?.value.components.find(({ component }) => component === 'app');
  if (app === undefined) throw new Error('no such set');
  const { end } = await readReceipts(vault, { start: app.start.key, end: app.end.key });
  const [artifact] = end?.value.artifacts ?? [];
  if (artifact === undefined) throw new Error('no artifact');
  const pieces: string[] = [];
  for await (const bytes of openDecodedArtifactStream(vault, artifact, createAgeDecryption(identity)))
    pieces.push(Buffer.from(bytes).toString());
  return pieces.join('');
}

const proof = async (vault: MemoryVault) => {
  const { status, sets } = await verifyVault({
    vault,
    publicKeys: [keys.publicKey],
    lookupProtocol: () => toyProtocol,
    depth: 'bytes',
  });
  return { status, codes: sets.flatMap(({ findings }) => findings.map(({ code }) => code)) };
};

const ports = (vault: MemoryVault, now: Date) => ({
  vault,
  janitor: vault,
  signer: keys.signer,
  clock: { now: () => now },
});

async function retain(vault: MemoryVault, keepLast: number, now: Date) {
  const question = {
    vault,
    node: 'toy-1',
    keep: { keepLast },
    timeZone: 'UTC',
    network: 'toy-net',
    now,
    publicKeys: [keys.publicKey],
  };
  return applyRetention(await planRetention(question), ports(vault, now));
}

describe('a file stored in chunks', () => {
  test('an incremental backup stores only the changed parts of a file, and still returns the complete file', async () => {
    const vault = new MemoryVault();
    await backup(vault, 0, { a: 'aaa', log: 'x' });
    await backup(vault, 1, { a: 'aaa', b: 'bb', log: 'y' });
    expect(stored(vault)).toHaveLength(4);
    const sizes = stored(vault).map((key) => vault.objects.get(key)?.length ?? 0);
    const first = sizes[0] ?? 0;
    const all = sizes.reduce((sum, each) => sum + each, 0);
    expect(size?.bytesStored).toBe((size?.bytesAdded ?? 0) + first);
    expect(all).toBeGreaterThan(size?.bytesStored ?? 0);
    expect(progress).toHaveLength(2);
    expect(progress.at(-1)).toBe('aaabby'.length);
    expect([await read(vault, 1), await read(vault, 2)]).toEqual(['aaax', 'aaabby']);
    expect(await proof(vault)).toEqual({ status: 'proven', codes: [] });
  });

  test('an incremental backup stores unchanged data again if the earlier copy is truncated or has other keys', async () => {
    const vault = new MemoryVault();
    await backup(vault, 0, { a: 'aaa' });
    await backup(vault, 1, { a: 'aaa' }, 'two');
    expect(stored(vault)).toHaveLength(2);
    const [, second = ''] = stored(vault);
    vault.objects.set(second, Buffer.from('cut'));
    await backup(vault, 2, { a: 'aaa' }, 'two');
    expect(await read(vault, 3)).toBe('aaa');
    expect(await proof(vault)).toMatchObject({ status: 'violated', codes: ['ARTIFACT_CUT'] });
  });

  test('an incremental backup fails verification if a stored piece of a file is changed or missing', async () => {
    const vault = new MemoryVault();
    await backup(vault, 0, { a: 'aaa' });
    const [key = ''] = stored(vault);
    vault.objects.set(key, Buffer.alloc(vault.objects.get(key)?.length ?? 0));
    expect(await proof(vault)).toEqual({ status: 'violated', codes: ['BYTES_CHANGED'] });
    vault.objects.delete(key);
    expect(await proof(vault)).toEqual({ status: 'violated', codes: ['ARTIFACT_MISSING'] });
  });

  test('if one chunk of an incremental backup fails to upload, the other uploads are aborted', async () => {
    const vault = new MemoryVault();
    const opened = Promise.withResolvers<void>();
    const closed = Promise.withResolvers<void>();
    const endless = async function* () {
      try {
        for (;;) {
          yield randomBytes(2 ** 20);
          opened.resolve();
        }
      } finally {
        closed.resolve();
      }
    };
    const broken = async function* () {
      yield Buffer.from('y');
      await opened.promise;
      throw new Error('it has become shorter');
    };
    const run = {
      ...buildToyRun('2026-11-01T00:00:00Z'),
      fence: Fence.parse(1),
      component: ComponentName.parse('app'),
    };
    const order = { ...run, role: 'app', prefix: 'sets/toy-1/runs/x/1/' };
    const form = { name: '.tar', content: 'toy', earlier: new Map(), recipients: sha256(Buffer.from('one')) };
    const pieces = [{ bytes: endless }, { bytes: broken }];
    const storing = storeChunks({ vault, encryption, clock: { now: () => hour(0) }, env: {} }, order, pieces, form);
    await expect(storing).rejects.toThrow('it has become shorter');
    await closed.promise;
    expect([...vault.objects.keys()]).toEqual([]);
  });

  test('an incremental backup is copied to the off-site vault with all its chunks', async () => {
    const vault = new MemoryVault();
    const second = new MemoryVault();
    await backup(vault, 0, { a: 'aaa', log: 'x' });
    await copyMissingVaultObjects(vault, second);
    expect(await proof(second)).toEqual({ status: 'proven', codes: [] });
  });
});

describe('retention of chunks', () => {
  test('retention removes chunks that no backup needs any more', async () => {
    const vault = new MemoryVault();
    await backup(vault, 0, { a: 'aaa', log: 'x' });
    await backup(vault, 1, { a: 'aaa', log: 'y' });
    expect((await retain(vault, 1, hour(2))).expired).toEqual(['toy-1/1']);
    expect(stored(vault)).toHaveLength(2);
    expect(await read(vault, 2)).toBe('aaay');
    expect(await proof(vault)).toEqual({ status: 'proven', codes: ['EXPIRED'] });
  });

  test('a vault keeps the chunks of a kept backup that has another vault’s tombstone', async () => {
    const vault = new MemoryVault();
    const second = new MemoryVault();
    await backup(vault, 0, { log: 'x' });
    await backup(vault, 1, { log: 'y' });
    await copyMissingVaultObjects(vault, second);
    await retain(vault, 1, hour(2));
    await copyMissingVaultObjects(vault, second);

    await retain(second, 2, hour(2));
    expect(await read(second, 1)).toBe('x');
  });

  test('retention keeps an older backup if a chunk of the newest is missing', async () => {
    const vault = new MemoryVault();
    await backup(vault, 0, { log: 'x' });
    await backup(vault, 1, { log: 'y' });
    vault.objects.delete(stored(vault)[1] ?? '');
    expect((await retain(vault, 1, hour(2))).expired).toEqual([]);
    expect(await read(vault, 1)).toBe('x');
  });

  test('an older release’s retention does not delete chunks that an incremental backup still needs', async () => {
    const vault = new MemoryVault();
    await backup(vault, 0, { a: 'aaa', log: 'x' });
    await backup(vault, 1, { a: 'aaa', log: 'y' });
    const manifest = await readManifest(vault, 'toy-1', 1);
    if (manifest === undefined) throw new Error('no backup');
    // It removes what a manifest cites.
    const set = { stored: { id: 'toy-1/1', manifest, tombstone: undefined }, snapshots: new Map() };
    await expireSet(set, ['old'], ports(vault, hour(2)));
    expect(stored(vault)).toHaveLength(3);
    expect(await read(vault, 2)).toBe('aaay');
  });

  test('retention deletes no unused chunk while its backup is running, or while a list of chunks is damaged', async () => {
    const vault = new MemoryVault();
    await backup(vault, 0, { a: 'aaa' });
    const left = 'sets/toy-1/pieces/2026-11-01T01:00:00Z/1/app-000001.tar.zst.age';
    vault.objects.set(left, Buffer.from('unfinished'));
    const steps = createToySteps({ vault, keys, now: () => hour(1) }, buildToyRun('2026-11-01T01:00:00Z'));
    await steps.claim();
    await retain(vault, 1, hour(2));
    expect(stored(vault)).toContain(left);
    const [list = ''] = [...vault.objects.keys()].filter((key) => key.endsWith('.pieces.json'));
    const bytes = vault.objects.get(list) ?? new Uint8Array();
    vault.objects.set(list, Buffer.alloc(bytes.length, ' '));
    await retain(vault, 1, hour(60));
    expect(stored(vault)).toContain(left);
    vault.objects.set(list, bytes);
    await retain(vault, 1, hour(60));
    expect(stored(vault)).not.toContain(left);
    expect(await read(vault, 1)).toBe('aaa');
  });
});
