import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { expect, test } from '@jest/globals';
import { type FileCheck, type Vault, VaultUnavailable } from '#core/vault.ts';
import { createAgeDecryption, createAgeEncryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { openDecodedArtifactStream, storeArtifact } from '#vault/transfer/artifact.ts';
import { toResultsByNode } from '#vault/verify/file-checks.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildToyRun, generateKeys, runToyBackup } from '../../support/sets/toy-sets.ts';

async function readThrough(change: (bytes: Uint8Array) => Iterable<Uint8Array>): Promise<string[]> {
  const stored = new MemoryVault();
  const { identity, recipient } = await generateAgeIdentity();
  const form = { content: 'toy', compress: 'gzip', encryption: createAgeEncryption([recipient]), context: {} } as const;
  const artifact = await storeArtifact(stored, 'file', Readable.from([randomBytes(300_000)]), form);
  const outcomes: string[] = [];
  const vault: Vault = {
    ...forwardVault(stored),
    read: async function* (key) {
      yield* change((await stored.get(key)) ?? Buffer.of());
    },
    onFileCheck: ({ outcome }) => void outcomes.push(outcome),
  };
  await Array.fromAsync(openDecodedArtifactStream(vault, artifact, createAgeDecryption(identity))).catch(() => {});
  return outcomes;
}

test('reading an encrypted backup file records it as intact, or as damaged if truncated', async () => {
  expect(await readThrough((bytes) => [bytes])).toEqual(['whole']);
  expect(await readThrough((bytes) => [bytes.subarray(0, 200_000)])).toEqual(['damaged']);
});

test.each([0, 50, 200_000])(
  'a connection reset after %d bytes does not mark a backup file as damaged',
  async (count) => {
    const outcomes = await readThrough(function* (bytes) {
      yield bytes.subarray(0, count);
      throw new VaultUnavailable('the connection was reset', 'Run again.');
    });
    expect(outcomes).toEqual([]);
  },
);

test('a backup is recorded as verified only if all its files were read', async () => {
  const vault = new MemoryVault();
  const { node } = buildToyRun('first');
  await runToyBackup({ vault, keys: generateKeys() }, 'first');
  const files = [...vault.objects.keys()].filter((key) => key.endsWith('.bin'));
  const whole = files.map((file): FileCheck => ({ file, outcome: 'whole' }));
  const toResults = async (checks: FileCheck[]) => (await toResultsByNode(vault, 'first', checks)).get(node);
  expect(await toResults(whole.slice(1))).toEqual([]);
  expect(await toResults([...whole, { file: files[0] ?? '', outcome: 'opened', recipients: ['age1a'] }])).toMatchObject(
    [
      { kind: 'read', seq: 1 },
      { kind: 'key', seq: 1, opened: true },
      { kind: 'key', recipients: 'age1a', opened: true },
    ],
  );
});

test('verification results for adjacent block files are merged into one block range', async () => {
  const checks = ['0-9', '20-29', '10-19', '40-49'].map(
    (blocks): FileCheck => ({ file: `chain/one/slot-block-${blocks}.rlp.gz`, outcome: 'whole' }),
  );
  const results = await toResultsByNode(new MemoryVault(), 'second', checks);
  expect(results.get('one')).toMatchObject([{ vault: 'second', blocks: [0, 29] }, { blocks: [40, 49] }]);
});
