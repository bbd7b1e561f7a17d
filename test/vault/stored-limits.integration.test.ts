import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { GenerateDataKeyCommand, KMSClient } from '@aws-sdk/client-kms';
import { expect, test } from '@jest/globals';
import { mockClient } from 'aws-sdk-client-mock';
import * as z from 'zod';
import { createEnvelopeDecryption, createKmsEncryption } from '#aws/kms/kms-envelope.ts';
import { toCanonicalBytes } from '#core/canonical.ts';
import { Instant, NetworkName, Seq, Sha256 } from '#core/names.ts';
import { MAX_JSON_FILE_BYTES, MAX_VAULT_DOCUMENT_BYTES } from '#core/parsing/input-limits.ts';
import type { ByteFilter } from '#core/ports.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { buildSeenRecord } from '#core/verify/seen.ts';
import { storeChunks } from '#features/backup/capture/chunks.ts';
import { writePlan } from '#features/restore/shared/plan-file.ts';
import { createAgeDecryption, encryptToRecipients, generateAgeIdentity } from '#io/crypto/age.ts';
import { noEncryption } from '#io/crypto/no-encryption.ts';
import { readAllBytes, toByteStream } from '#io/streams/chunks.ts';
import { readTextFile } from '#io/system/text-file.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { readSeenFile, updateSeenFile } from '#local/state/seen-file.ts';
import { listKeys } from '#vault/access/listing.ts';
import { putSigned, readDocument } from '#vault/logs/documents.ts';
import { CHUNK_LIST_LIMIT, readChunkList } from '#vault/transfer/artifact.ts';
import { MemoryVault } from '../fakes/memory-vault.ts';
import { createTempFolder } from '../support/chain/geth.ts';
import { generateKeys } from '../support/sets/toy-sets.ts';

const refusal = (limit: string) => ({ name: 'StoredLimitExceeded', message: expect.stringContaining(limit) });
const DIGEST = Sha256.parse('a'.repeat(64));
const PLAIN = Buffer.from('a key');

test('the largest document is read back, and a larger one leaves not even a signature', async () => {
  await using temp = await createTempFolder();
  const vault = createFolderVault(temp.path);
  const { signer } = generateKeys();
  const buildDocument = (bytes: number) => ({ text: 'x'.repeat(bytes - '{"text":""}'.length) });

  await expect(putSigned(vault, signer, 'a/1.json', buildDocument(MAX_VAULT_DOCUMENT_BYTES + 1))).rejects.toMatchObject(
    refusal('a document in a vault is 4 MiB'),
  );
  expect(await listKeys(vault, 'a/')).toEqual([]);

  const { sha256 } = await putSigned(vault, signer, 'a/1.json', buildDocument(MAX_VAULT_DOCUMENT_BYTES));
  expect((await readDocument(vault, 'a/1.json', z.object({ text: z.string() })))?.sha256).toBe(sha256);
});

test('the longest list of chunks is read back, and a longer one is refused', async () => {
  const chunk = { key: 'chunk', size: 1, sha256: DIGEST, content: 'tar', encodings: [], plain: { size: 1 } };
  const overhead = toCanonicalBytes({
    format: 'ledgerhold/pieces/1',
    recipients: DIGEST,
    pieces: [{ ...chunk, same: '' }],
  });
  const store = async (bytes: number) => {
    const vault = new MemoryVault();
    const ports = { vault, encryption: noEncryption, clock: { now: () => new Date(0) }, env: {} };
    const earlier = new Map([['file', { ...chunk, same: 'x'.repeat(bytes - overhead.length) }]]);
    const order = { prefix: 'run/', component: 'state' } as Parameters<typeof storeChunks>[1];
    const options = { earlier, recipients: DIGEST, name: '.tar', content: 'tar', signal: AbortSignal.any([]) };
    const list = await storeChunks(ports, order, [{ same: 'file', bytes: () => toByteStream(PLAIN) }], options);
    return (await readChunkList(vault, list)).length;
  };

  expect(await store(CHUNK_LIST_LIMIT.maxBytes)).toBe(1);
  await expect(store(CHUNK_LIST_LIMIT.maxBytes + 1)).rejects.toMatchObject(refusal('a list of chunks is 64 MiB'));
});

/** Pads an encryption header more and more, from just below its limit. Every file that is written must open. */
async function expectEdge(from: number, encrypt: (padding: string) => ByteFilter, decrypt: ByteFilter, limit: string) {
  const seal = (length: number) => readAllBytes(encrypt('x'.repeat(length))(toByteStream(PLAIN)));
  let fits = 0;
  let exceeds = from;
  while (exceeds - fits > 1) {
    const middle = (fits + exceeds) >> 1;
    if (await seal(middle).catch(() => false)) fits = middle;
    else exceeds = middle;
  }

  expect(fits).toBeGreaterThan(from - 1024);
  expect(await readAllBytes(decrypt(toByteStream(await seal(fits))))).toEqual(PLAIN);
  await expect(seal(exceeds)).rejects.toMatchObject(refusal(limit));
}

test('the longest age header opens, and one more byte is refused', async () => {
  const { identity, recipient } = await generateAgeIdentity();
  const { Stanza } = await import('age-encryption');
  const encrypt =
    (padding: string): ByteFilter =>
    (source) =>
      encryptToRecipients(source, [
        recipient,
        { wrapFileKey: () => [new Stanza(['other', `x${padding}`], new Uint8Array(1))] },
      ]);

  await expectEdge(2 ** 16, encrypt, createAgeDecryption(identity), 'an age header is 64 KiB');
});

test('the longest header of a KMS envelope opens, and one more byte is refused', async () => {
  const client = new KMSClient({
    region: 'eu-central-1',
    endpoint: 'http://127.0.0.1:1',
    credentials: { accessKeyId: 'a', secretAccessKey: 'b' },
  });
  const createKey = () => Buffer.alloc(32, 1);
  mockClient(client)
    .on(GenerateDataKeyCommand)
    .callsFake(() => ({ Plaintext: createKey(), CiphertextBlob: PLAIN }));
  const encrypt = (padding: string) => createKmsEncryption(client, 'key').filter({ padding });

  await expectEdge(
    2 ** 14,
    encrypt,
    createEnvelopeDecryption(async () => createKey()),
    'header is 16 KiB',
  );
});

test('the largest plan file can be read, and a larger one is not written', async () => {
  await using temp = await createTempFolder();
  const file = join(temp.path, 'plan.json');
  const buildPlan = (bytes: number) => ({ node: 'x'.repeat(bytes - '{\n  "node": ""\n}\n'.length) }) as RestorePlan;

  await expect(writePlan(file, buildPlan(MAX_JSON_FILE_BYTES + 1))).rejects.toMatchObject(
    refusal('a restore plan is 64 MiB'),
  );
  expect(existsSync(file)).toBe(false);
  await writePlan(file, buildPlan(MAX_JSON_FILE_BYTES));
  expect((await readTextFile(file, MAX_JSON_FILE_BYTES)).length).toBe(MAX_JSON_FILE_BYTES);
});

test('the file of `--remember` stays readable when one more chain does not fit', async () => {
  await using temp = await createTempFolder();
  const file = join(temp.path, 'seen.json');
  const seals = Array.from({ length: 100 }, (_, at) => ({ seq: Seq.parse(at + 1), sha256: DIGEST }));
  const remember = (count: number) => {
    const logs = Array.from({ length: count }, (_, at) => ({ kind: 'chain', node: `chain-${at}`, seals }) as const);
    return updateSeenFile(file, () =>
      buildSeenRecord(NetworkName.parse('acme'), logs, Instant.parse('2026-11-01T00:00:00.000Z')),
    );
  };

  await remember(119);
  await expect(remember(120)).rejects.toMatchObject(refusal('`--remember` is 1 MiB'));
  expect((await readSeenFile(file))?.chains).toHaveLength(119);
});
