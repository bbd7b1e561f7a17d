import {
  createCipheriv,
  createDecipheriv,
  createHash,
  generateKeyPairSync,
  hkdfSync,
  randomBytes,
  sign,
} from 'node:crypto';
import {
  DecryptCommand,
  GenerateDataKeyCommand,
  GetPublicKeyCommand,
  KMSClient,
  SignCommand,
} from '@aws-sdk/client-kms';
import { describe, expect, test } from '@jest/globals';
import { mockClient } from 'aws-sdk-client-mock';
import { createDeployedDecryption, createDeployedEncryption } from '#aws/kms/kms-age.ts';
import {
  createEnvelopeDecryption,
  createKmsEncryption,
  createKmsUnwrapper,
  EnvelopeDamaged,
} from '#aws/kms/kms-envelope.ts';
import { createKmsSigner } from '#aws/kms/kms-signer.ts';
import { toCanonicalBytes } from '#core/canonical.ts';
import type { ByteFilter } from '#core/ports.ts';
import { createAgeDecryption, createAgeEncryption, generateAgeIdentity, WrongIdentity } from '#io/crypto/age.ts';
import { computeKeyFingerprint, verifySignature } from '#io/crypto/signatures.ts';
import { collect, createSampleBytes, splitIntoChunks } from '../../support/bytes.ts';
import { captureRejection, dumpError } from '../../support/errors.ts';

const ARN = 'arn:aws:kms:eu-central-1:111111111111:key/11111111-2222-3333-4444-555555555555';
const CONTEXT = { network: 'acme', node: 'validator-1', slot: 's', component: 'identities', content: 'json' };
const awsError = (name: string) => Object.assign(new Error('denied'), { name });

/** Wraps data keys under a master key bound to the encryption context, as KMS does; keeps the plain keys it gave out. */
function fakeKms() {
  const client = new KMSClient({ region: 'eu-central-1' });
  const mock = mockClient(client);
  const master = randomBytes(32);
  const given: Uint8Array[] = [];
  const keyFor = (context: object) => Buffer.from(hkdfSync('sha256', master, toCanonicalBytes(context), 'wrap', 32));
  mock.on(GenerateDataKeyCommand).callsFake(({ KeyId, EncryptionContext }) => {
    const plain = randomBytes(32);
    const iv = randomBytes(12);
    const cipher = createCipheriv('aes-256-gcm', keyFor(EncryptionContext), iv);
    const wrapped = Buffer.concat([iv, cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
    given.push(plain);
    return { KeyId, Plaintext: plain, CiphertextBlob: wrapped };
  });
  mock.on(DecryptCommand).callsFake(({ CiphertextBlob, EncryptionContext }) => {
    const blob = Buffer.from(CiphertextBlob);
    const decipher = createDecipheriv('aes-256-gcm', keyFor(EncryptionContext), blob.subarray(0, 12));
    decipher.setAuthTag(blob.subarray(-16));
    try {
      const plain = Buffer.concat([decipher.update(blob.subarray(12, -16)), decipher.final()]);
      given.push(plain);
      return { Plaintext: plain };
    } catch {
      throw awsError('InvalidCiphertextException');
    }
  });
  return { client, mock, given };
}

/** A reader written from spec/formats/kms-envelope-v1.md alone. */
function readByTheDocument(file: Buffer, dataKey: Uint8Array): Buffer {
  const headEnd = file.indexOf('\n', file.indexOf('\n') + 1) + 1;
  const aad = createHash('sha256').update(file.subarray(0, headEnd)).digest();
  const plain: Buffer[] = [];
  for (let number = 0, at = headEnd; at < file.length; number++, at += 65_552) {
    const chunk = file.subarray(at, at + 65_552);
    const nonce = Buffer.alloc(12);
    nonce.writeUInt32BE(number, 7);
    nonce[11] = at + 65_552 >= file.length ? 1 : 0;
    const decipher = createDecipheriv('aes-256-gcm', dataKey, nonce).setAAD(aad).setAuthTag(chunk.subarray(-16));
    plain.push(decipher.update(chunk.subarray(0, -16)), decipher.final());
  }
  return Buffer.concat(plain);
}

const seal = (client: KMSClient, plain: Uint8Array) =>
  collect(createKmsEncryption(client, ARN).filter(CONTEXT)(splitIntoChunks(plain, 50_000)));

describe('a deployment with recipients', () => {
  const plain = createSampleBytes(70_000);
  const open = (filter: ByteFilter, file: Uint8Array) => collect(filter(splitIntoChunks(file, 17)));
  const sealFor = (client: KMSClient, recipients: string[]) =>
    collect(createDeployedEncryption(client, ARN, recipients).filter(CONTEXT)(splitIntoChunks(plain, 50_000)));

  test('a file encrypted for both KMS and age keys can be decrypted with any one of them', async () => {
    const { client, mock } = fakeKms();
    const keys = [await generateAgeIdentity(), await generateAgeIdentity()];
    const file = await sealFor(
      client,
      keys.map(({ recipient }) => recipient),
    );
    for (const { identity } of keys) expect((await open(createAgeDecryption(identity), file)).equals(plain)).toBe(true);
    expect(mock.commandCalls(DecryptCommand)).toEqual([]);
    expect((await open(createDeployedDecryption(createKmsUnwrapper(client)), file)).equals(plain)).toBe(true);
    expect(mock.commandCalls(DecryptCommand)[0]?.args[0].input.EncryptionContext).toEqual(CONTEXT);
  });

  test('decrypting a KMS-only file with an age key reports a wrong key, not corruption', async () => {
    const { client } = fakeKms();
    const file = await sealFor(client, []);
    expect((await open(createDeployedDecryption(createKmsUnwrapper(client)), file)).equals(plain)).toBe(true);
    await expect(open(createAgeDecryption((await generateAgeIdentity()).identity), file)).rejects.toMatchObject({
      name: 'WrongIdentity',
      remedy: expect.stringContaining('--identity kms'),
    });
  });

  test('decrypting an age-only file with KMS reports a wrong key, not corruption', async () => {
    const { client, mock } = fakeKms();
    const { recipient } = await generateAgeIdentity();
    const decrypt = createDeployedDecryption(createKmsUnwrapper(client));
    const selfHosted = await collect(createAgeEncryption([recipient]).filter({})(splitIntoChunks(plain, 50_000)));
    await expect(open(decrypt, selfHosted)).rejects.toBeInstanceOf(WrongIdentity);
    const file = await sealFor(client, [recipient]);
    mock.on(DecryptCommand).rejects(awsError('AccessDeniedException'));
    await expect(open(decrypt, file)).rejects.toMatchObject({ name: 'KmsKeyUnusable' });
  });
});

describe('createKmsEncryption', () => {
  test.each([0, 1, 65_535, 65_536, 65_537, 300_000])(
    '%i bytes encrypted with KMS decrypt to the same bytes, and the data keys are discarded',
    async (size) => {
      const { client, given } = fakeKms();
      const sealed = await seal(client, createSampleBytes(size));
      const opened = await collect(
        createEnvelopeDecryption(createKmsUnwrapper(client), { node: 'validator-1' })(splitIntoChunks(sealed, 777)),
      );
      expect(opened.equals(createSampleBytes(size))).toBe(true);
      expect(given.map((key) => key.every((byte) => byte === 0))).toEqual([true, true]);
    },
  );

  test('KMS encryption writes the documented file format', async () => {
    const { client, mock } = fakeKms();
    const key = randomBytes(32);
    mock
      .on(GenerateDataKeyCommand)
      .resolves({ KeyId: ARN, Plaintext: Buffer.from(key), CiphertextBlob: Buffer.from('wrapped') });
    const sealed = await seal(client, createSampleBytes(200_000));
    const [magic, header] = sealed.toString('latin1').split('\n');
    expect(magic).toBe('ledgerhold/kms-envelope/1');
    expect(JSON.parse(header ?? '')).toEqual({
      chunkBytes: 65_536,
      cipher: 'AES-256-GCM',
      context: CONTEXT,
      dataKey: Buffer.from('wrapped').toString('base64'),
      key: ARN,
    });
    expect(readByTheDocument(sealed, key).equals(createSampleBytes(200_000))).toBe(true);
    const byAlias = createKmsEncryption(client, 'alias/backups');
    await collect(byAlias.filter(CONTEXT)(splitIntoChunks(createSampleBytes(1), 1)));
    expect(byAlias.kmsKey?.()).toBe(ARN);
  });

  test('KMS encryption sends the encryption context to KMS, and makes a data key for each file', async () => {
    const { client, mock } = fakeKms();
    const one = await seal(client, createSampleBytes(9));
    const two = await seal(client, createSampleBytes(9));
    expect(one.subarray(-25).equals(two.subarray(-25))).toBe(false);
    const calls = mock.commandCalls(GenerateDataKeyCommand).map(({ args }) => args[0].input);
    expect(calls).toEqual(Array(2).fill({ KeyId: ARN, KeySpec: 'AES_256', EncryptionContext: CONTEXT }));
  });

  test('any flipped bit in a KMS-encrypted file is detected', async () => {
    const { client } = fakeKms();
    const sealed = await seal(client, createSampleBytes(40));
    for (let bit = 0; bit < sealed.length * 8; bit++) {
      const flipped = Buffer.from(sealed);
      flipped[bit >> 3]! ^= 1 << (bit & 7);
      const error = await captureRejection(
        collect(createEnvelopeDecryption(createKmsUnwrapper(client))(splitIntoChunks(flipped, 500))),
      );
      expect(error).toBeInstanceOf(EnvelopeDamaged);
    }
  });

  test('truncated, swapped and repeated chunks of a KMS-encrypted file are detected', async () => {
    const { client } = fakeKms();
    const sealed = await seal(client, createSampleBytes(3 * 65_536));
    const head = sealed.length - 3 * 65_552;
    const part = (n: number) => sealed.subarray(head + n * 65_552, head + (n + 1) * 65_552);
    const start = sealed.subarray(0, head);
    const wrong = [
      [],
      [part(0)],
      [part(0), part(1)],
      [part(1), part(0), part(2)],
      [part(0), part(0), part(1), part(2)],
    ];
    for (const parts of [...wrong, [part(0), part(2)], [part(0), part(1), part(2), part(2)]]) {
      const opened = collect(
        createEnvelopeDecryption(createKmsUnwrapper(client))(splitIntoChunks(Buffer.concat([start, ...parts]), 9999)),
      );
      await expect(opened).rejects.toThrow(EnvelopeDamaged);
    }
    for (const length of [0, 10, 26, head - 1, sealed.length - 1]) {
      const opened = collect(
        createEnvelopeDecryption(createKmsUnwrapper(client))(splitIntoChunks(sealed.subarray(0, length), 9999)),
      );
      await expect(opened).rejects.toThrow(EnvelopeDamaged);
    }
  });

  test('decrypting another node’s backup file is refused without calling KMS', async () => {
    const { client, mock } = fakeKms();
    const sealed = await seal(client, createSampleBytes(9));
    const opened = collect(
      createEnvelopeDecryption(createKmsUnwrapper(client), { node: 'validator-2' })(splitIntoChunks(sealed, 100)),
    );
    await expect(opened).rejects.toThrow("it was made for node 'validator-1'");
    expect(mock.commandCalls(DecryptCommand)).toHaveLength(0);
  });

  test.each([
    ['AccessDeniedException', 'KmsKeyUnusable', 'usage'],
    ['NotFoundException', 'KmsKeyUnusable', 'usage'],
    ['ThrottlingException', 'KmsUnavailable', 'external'],
    ['TimeoutError', 'KmsUnavailable', 'external'],
  ])('the KMS error %s during encryption is reported as %s', async (awsName, name, kind) => {
    const { client, mock } = fakeKms();
    mock.on(GenerateDataKeyCommand).rejects(awsError(awsName));
    const error = await captureRejection(seal(client, Buffer.from('sentinel')));
    expect(error).toMatchObject({ name, kind });
    expect(dumpError(error)).not.toContain('sentinel');
  });
});

describe('createKmsSigner', () => {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const pem = publicKey.export({ type: 'spki', format: 'pem' }).toString();
  const bytes = Buffer.from('a manifest');

  function kmsWith(KeySpec: 'ECC_NIST_P256' | 'ECC_SECG_P256K1') {
    const client = new KMSClient({ region: 'eu-central-1' });
    const mock = mockClient(client);
    mock.on(GetPublicKeyCommand).resolves({ KeySpec, PublicKey: publicKey.export({ type: 'spki', format: 'der' }) });
    // Node signs no digests, so the fake looks up what the digest is of.
    const known = new Map([[createHash('sha256').update(bytes).digest('hex'), bytes]]);
    mock.on(SignCommand).callsFake(({ Message, MessageType, SigningAlgorithm }) => {
      const signed = known.get(Buffer.from(Message).toString('hex'));
      if (signed === undefined || MessageType !== 'DIGEST' || SigningAlgorithm !== 'ECDSA_SHA_256') throw awsError('X');
      return { Signature: sign('sha256', signed, privateKey) };
    });
    return { client, mock };
  }

  test('a signature made with KMS verifies against the public key', async () => {
    const signer = createKmsSigner(kmsWith('ECC_NIST_P256').client, 'alias/signing');
    expect(await signer.publicKeyPem()).toBe(pem);
    expect(await signer.fingerprint()).toBe(computeKeyFingerprint(pem));
    expect(verifySignature(pem, bytes, await signer.sign(bytes))).toBe(true);
  });

  test('signing with KMS fetches the public key only once, unless that request fails', async () => {
    const { client, mock } = kmsWith('ECC_NIST_P256');
    const answer = { KeySpec: 'ECC_NIST_P256', PublicKey: publicKey.export({ type: 'spki', format: 'der' }) } as const;
    mock.on(GetPublicKeyCommand).rejectsOnce(awsError('ThrottlingException')).resolves(answer);
    const signer = createKmsSigner(client, 'alias/signing');
    await expect(signer.fingerprint()).rejects.toMatchObject({ name: 'KmsUnavailable' });
    await signer.fingerprint();
    await signer.publicKeyPem();
    expect(mock.commandCalls(GetPublicKeyCommand)).toHaveLength(2);
  });

  test('a KMS signing key on another elliptic curve is refused with a named error', async () => {
    const signer = createKmsSigner(kmsWith('ECC_SECG_P256K1').client, 'alias/signing');
    await expect(signer.publicKeyPem()).rejects.toMatchObject({ name: 'KmsKeyUnusable' });
  });
});
