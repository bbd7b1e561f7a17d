import { randomBytes } from 'node:crypto';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { NoSuchKey } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { readAllBytes } from '#io/streams/chunks.ts';
import { shareDownloads } from '#local/members/shared-downloads.ts';
import { readMembers } from '#vault/members/members.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createHistoryRunner } from '../../support/chain/toy-history.ts';
import { deliverOrThrow } from '../../support/members/deliver-or-throw.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const BYTES = randomBytes(600_000);
const ONE = { key: 'chain/a/one.rlp', size: BYTES.length };
const TWO = { ...ONE, key: 'chain/a/two.rlp' };

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-spool-'));
});
afterEach(() => rm(folder, { recursive: true }));

/** Has space for one of its two files. */
function createFixture(spoolFolder = folder) {
  const vault = new MemoryVault();
  vault.objects.set(ONE.key, BYTES).set(TWO.key, BYTES);
  const onUnshared = jest.fn();
  const shared = shareDownloads(vault, { folder: spoolFolder, maxBytes: BYTES.length }, onUnshared);
  const readDigest = async (file: typeof ONE) => sha256(await readAllBytes(shared.readFile(file)));

  return { ...shared, source: vault, read: jest.spyOn(vault, 'read'), onUnshared, readDigest };
}

test('a delivery to five members downloads each object of the chain once', async () => {
  const { vault, registry, openDestination, ...fixture } = createDeliveryFixture();
  const keys = generateKeys();
  await (await createHistoryRunner({ vault, keys, network: 'acme', now: registry.clock.now }, 40)).run('one');
  await fixture.join('a', 'b', 'c', 'd', 'e');
  const members = (await readMembers(vault)).members.map(({ value }) => value);
  const read = jest.spyOn(vault, 'read');

  await using shared = shareDownloads(vault, { folder, maxBytes: 1e6 }, () => {});
  const ports = { ...registry, ...shared, signer: keys.signer, openDestination, signal: AbortSignal.any([]) };
  const results = await deliverOrThrow(ports, members);

  const isOfChain = (key: string) => key.startsWith('chain/') && vault.objects.has(key);
  expect(results.map(({ outcome }) => outcome)).toEqual(Array(5).fill('whole'));
  expect(
    read.mock.calls
      .map(([key]) => key)
      .filter(isOfChain)
      .sort(),
  ).toEqual(fixture.held('e').filter(isOfChain));
  expect(await readdir(folder)).toEqual([]);
});

test('a stalled reader holds up no other, and its space is reused once it has ended', async () => {
  await using shared = createFixture();
  const stalled = shared.readFile(ONE)[Symbol.asyncIterator]();
  await stalled.next();

  expect(await shared.readDigest(ONE)).toBe(sha256(BYTES));
  expect(await shared.readDigest(TWO)).toBe(sha256(BYTES));
  expect(shared.onUnshared).toHaveBeenCalledTimes(1);

  await stalled.return?.();
  await shared.readDigest(TWO);
  await shared.readDigest(TWO);
  expect(shared.read.mock.calls).toEqual([[ONE.key], [TWO.key], [TWO.key]]);
});

test('without a usable temporary folder, files are read from the vault', async () => {
  await using shared = createFixture(join(folder, 'missing'));

  expect(await shared.readDigest(ONE)).toBe(sha256(BYTES));
});

test('after a shared download has failed, a reader continues from its position', async () => {
  await using shared = createFixture();
  shared.read.mockImplementationOnce(async function* () {
    yield BYTES.subarray(0, 1000);
    throw new Error('connection reset');
  });

  expect(await shared.readDigest(ONE)).toBe(sha256(BYTES));
  await expect(shared.readDigest({ key: 'chain/a/lost.rlp', size: 1 })).rejects.toThrow(NoSuchKey);
});

test('a manifest that is written during the delivery is found', async () => {
  await using shared = createFixture();
  const key = 'chain/a/manifests/00000001.json';
  expect(await shared.documents.get(key)).toBeUndefined();

  await shared.source.putOnce(key, Buffer.from('{}'));
  expect(await shared.documents.get(key)).toHaveLength(2);
});
