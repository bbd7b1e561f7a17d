import { gzipSync } from 'node:zlib';
import { describe, expect, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import type { Artifact, Encoding } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { openDecodedArtifactStream } from '#vault/transfer/artifact.ts';
import { verifyArtifactWithoutDecrypting } from '#vault/verify/verify-artifacts.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';

const PLAIN = Buffer.from('the rows of a ledger');
const OTHER = Buffer.from('the rows of a lodger');
const DAMAGED = { name: 'ArtifactDamaged' };

async function store(vault: Vault, key: string, bytes: Uint8Array, encodings: Encoding[] = []): Promise<Artifact> {
  await vault.putOnce(key, bytes);
  return { key, size: bytes.length, sha256: sha256(bytes), content: 'toy', encodings, plain: { size: PLAIN.length } };
}

/** Stands for decryption: the stored bytes are the plain ones. */
const decrypt = (bytes: AsyncIterable<Uint8Array>) => bytes;

async function read(vault: Vault, artifact: Artifact): Promise<string> {
  return Buffer.concat(await Array.fromAsync(openDecodedArtifactStream(vault, artifact, decrypt))).toString();
}

describe.each<[Encoding[]]>([[[]], [['gzip']], [['gzip', 'age']], [['age', 'gzip']]])('a file in %j', (encodings) => {
  const stored = encodings.includes('gzip') ? gzipSync(PLAIN) : PLAIN;
  // Without a key, `verify` undoes only an outer compression. It takes the sizes of other files from a listing.
  const isCompressedLast = encodings.at(-1) === 'gzip';
  const isOnlyCompressed = String(encodings) === 'gzip';

  async function open() {
    const memory = new MemoryVault();
    const outcomes: string[] = [];
    const vault: Vault = { ...forwardVault(memory), onFileCheck: ({ outcome }) => void outcomes.push(outcome) };
    return { vault, outcomes, artifact: await store(memory, 'sets/bank/app.dump', stored, encodings) };
  }

  test('that is whole is read, verified, and recorded as whole', async () => {
    const { vault, outcomes, artifact } = await open();

    expect(await read(vault, { ...artifact, plain: { size: PLAIN.length, sha256: sha256(PLAIN) } })).toBe(
      String(PLAIN),
    );
    expect(outcomes).toEqual(['whole']);
    expect(await verifyArtifactWithoutDecrypting(artifact, { vault })).toEqual([]);
  });

  test.each<[string, Partial<Artifact>, boolean]>([
    ['is shorter than its receipt says', { size: stored.length + 1 }, isCompressedLast],
    ['is longer than its receipt says', { size: stored.length - 1 }, isCompressedLast],
    ['has another digest', { sha256: sha256(OTHER) }, true],
    ['holds fewer bytes', { plain: { size: PLAIN.length + 1 } }, isOnlyCompressed],
    ['holds more bytes', { plain: { size: PLAIN.length - 1 } }, isOnlyCompressed],
    ['holds other bytes', { plain: { size: PLAIN.length, sha256: sha256(OTHER) } }, isOnlyCompressed],
  ])('that %s is damaged', async (_case, change, isFoundWithoutKey) => {
    const { vault, outcomes, artifact } = await open();

    await expect(read(vault, { ...artifact, ...change })).rejects.toMatchObject(DAMAGED);
    expect(outcomes).toEqual(['damaged']);

    const findings = await verifyArtifactWithoutDecrypting({ ...artifact, ...change }, { vault });
    expect(findings).toMatchObject(isFoundWithoutKey ? [{ level: 'violation' }] : []);
  });
});

test('compressed bytes that end early are damaged, even if they are the bytes that were stored', async () => {
  const vault = new MemoryVault();
  const artifact = await store(vault, 'sets/bank/app.dump', gzipSync(PLAIN).subarray(0, -4), ['age', 'gzip']);

  expect(await verifyArtifactWithoutDecrypting(artifact, { vault })).toMatchObject([{ code: 'BYTES_CHANGED' }]);
});

test('an encrypted file is not opened without a key', async () => {
  const vault = new MemoryVault();
  const artifact = await store(vault, 'sets/bank/app.dump', PLAIN, ['age']);

  expect(() => openDecodedArtifactStream(vault, artifact)).toThrow('no key was given');
});

describe('a file in chunks', () => {
  const LIST = 'sets/bank/app.pieces.json';

  async function open() {
    const vault = new MemoryVault();
    const pieces = [await store(vault, 'chunks/1', PLAIN), await store(vault, 'chunks/2', OTHER)];
    const list = await store(
      vault,
      LIST,
      toCanonicalBytes({ format: 'ledgerhold/pieces/1', recipients: sha256(PLAIN), pieces }),
    );
    return { vault, artifact: { ...list, plain: { size: 2 * PLAIN.length } } };
  }

  test('is read in order', async () => {
    const { vault, artifact } = await open();

    expect(await read(vault, artifact)).toBe(String(Buffer.concat([PLAIN, OTHER])));
  });

  test.each([
    ['chunks/1', OTHER],
    ['chunks/2', PLAIN],
    [LIST, toCanonicalBytes({ format: 'ledgerhold/pieces/1', pieces: [] })],
    [LIST, undefined],
  ])('is damaged if %s is changed or missing', async (key, bytes) => {
    const { vault, artifact } = await open();
    await vault.remove(key);
    if (bytes !== undefined) await vault.putOnce(key, bytes);

    await expect(read(vault, artifact)).rejects.toMatchObject({ ...DAMAGED, message: expect.stringContaining(key) });
  });
});
