import { createHash } from 'node:crypto';
import { DecryptCommand, GenerateDataKeyCommand, type KMSClient } from '@aws-sdk/client-kms';
import * as z from 'zod';
import { toCanonicalBytes } from '#core/canonical.ts';
import { defineError } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { assertStorable, type SizeLimit } from '#core/parsing/stored-limits.ts';
import type { ByteFilter, Encryption } from '#core/ports.ts';
import {
  CHUNK_BYTES,
  decryptStream,
  encryptStream,
  KMS_ENVELOPE_MAGIC as MAGIC,
  type StreamKey,
} from '#io/crypto/sealed-stream.ts';
import { splitOffHead } from '#io/streams/chunks.ts';
import { callKms, KmsKeyUnusable } from './kms-errors.ts';

const HEADER_LIMIT: SizeLimit = {
  name: 'a KMS envelope’s header',
  maxBytes: 16_384,
  remedy: 'Report this as a bug.',
};

type KmsEncryptionContext = Readonly<Record<string, string>>;

const Header = z.strictObject({
  /** ARN of the KMS key. */
  key: z.string().min(1),
  context: z.record(z.string(), z.string()),
  /** The data key, encrypted by KMS, in base64. */
  dataKey: z.base64().min(1),
  cipher: z.literal('AES-256-GCM'),
  chunkBytes: z.literal(CHUNK_BYTES),
});
type Header = z.infer<typeof Header>;

/** Decrypts a file's data key. The caller overwrites it with zeros after use. */
export type UnwrapKey = (header: {
  key: string;
  context: KmsEncryptionContext;
  dataKey: Uint8Array;
}) => Promise<Uint8Array>;

/** Encrypts each file with its own data key. Rejects with `KmsKeyUnusable` or `KmsUnavailable`. */
export function createKmsEncryption(client: KMSClient, keyArn: string): Encryption {
  let used = keyArn;
  async function* encrypt(source: AsyncIterable<Uint8Array>, context: KmsEncryptionContext): AsyncIterable<Uint8Array> {
    const command = new GenerateDataKeyCommand({ KeyId: keyArn, KeySpec: 'AES_256', EncryptionContext: context });
    const { Plaintext: dataKey, CiphertextBlob, KeyId } = await callKms(keyArn, () => client.send(command));
    if (dataKey === undefined || CiphertextBlob === undefined) throw new KmsKeyUnusable(keyArn, 'it gave no data key');
    // `keyArn` may be an alias, which KMS resolves.
    used = KeyId ?? keyArn;
    try {
      const head = encodeHeader({
        key: used,
        context,
        dataKey: Buffer.from(CiphertextBlob).toString('base64'),
        cipher: 'AES-256-GCM',
        chunkBytes: CHUNK_BYTES,
      });
      assertStorable('the encryption header', head.length, HEADER_LIMIT);
      yield head;
      yield* encryptStream(source, buildStreamKey(dataKey, head));
    } finally {
      dataKey.fill(0);
    }
  }
  return { encoding: 'kms-envelope-v1', filter: (context) => (source) => encrypt(source, context), kmsKey: () => used };
}

/**
 * Decrypts a file, and yields only authenticated bytes. `expectedContext`: values that its context must have, such as the
 * node. Rejects with `EnvelopeDamaged`, or like `unwrap`.
 */
export function createEnvelopeDecryption(unwrap: UnwrapKey, expectedContext: KmsEncryptionContext = {}): ByteFilter {
  return async function* (source) {
    const { head, rest } = await splitOffHead(source, findHeaderLength, HEADER_LIMIT.maxBytes);
    let dataKey: Uint8Array | undefined;
    try {
      if (head === undefined) throw new EnvelopeDamaged('its header is incomplete');
      const { key, context, dataKey: wrapped } = parseHeader(head);
      const other = Object.keys(expectedContext).find((name) => context[name] !== expectedContext[name]);
      if (other !== undefined) throw new EnvelopeDamaged(`it was made for ${other} '${context[other]}'`);
      dataKey = await unwrap({ key, context, dataKey: Buffer.from(wrapped, 'base64') });
      yield* decryptStream(rest, buildStreamKey(dataKey, head), (why) => new EnvelopeDamaged(why));
    } finally {
      dataKey?.fill(0);
      await rest.return();
    }
  };
}

export function createKmsUnwrapper(client: KMSClient): UnwrapKey {
  return async ({ key, context, dataKey }) => {
    const command = new DecryptCommand({ KeyId: key, CiphertextBlob: dataKey, EncryptionContext: context });
    const { Plaintext } = await callKms(key, () => client.send(command)).catch(rethrowAsEnvelopeDamaged);
    if (Plaintext === undefined) throw new KmsKeyUnusable(key, 'it gave no data key');
    return Plaintext;
  };
}

/** KMS refuses to decrypt a data key if its ciphertext or its encryption context was modified. */
function rethrowAsEnvelopeDamaged(error: unknown): never {
  if (!(error instanceof KmsKeyUnusable) || !TAMPERED_ERRORS.includes(error.reason)) throw error;
  throw new EnvelopeDamaged('KMS cannot decrypt its data key in this context', { cause: error });
}
const TAMPERED_ERRORS = ['InvalidCiphertextException', 'IncorrectKeyException'];

/** The header's hash is the associated data of every chunk, so any change to the header is detected. */
function buildStreamKey(dataKey: Uint8Array, headerBytes: Uint8Array): StreamKey {
  return { cipher: 'aes-256-gcm', key: dataKey, aad: createHash('sha256').update(headerBytes).digest() };
}

const encodeHeader = (header: Header): Buffer =>
  Buffer.concat([Buffer.from(MAGIC), toCanonicalBytes(header), Buffer.from('\n')]);

/** The header is two lines: the magic string, then JSON. Returns undefined until the second line is complete. */
function findHeaderLength(bufferedBytes: Buffer): number | undefined {
  const end = bufferedBytes.indexOf('\n', MAGIC.length);
  return end === -1 ? undefined : end + 1;
}

function parseHeader(headerBytes: Uint8Array): Header {
  const text = Buffer.from(headerBytes).toString();
  if (!text.startsWith(MAGIC)) throw new EnvelopeDamaged('it does not begin like a KMS envelope, version 1');
  const json = tryParseJson(text.slice(MAGIC.length));
  if (json === undefined) throw new EnvelopeDamaged('its header is not JSON');
  const header = Header.safeParse(json);
  if (!header.success) throw new EnvelopeDamaged('its header has other fields than specified', { cause: header.error });
  return header.data;
}

export const EnvelopeDamaged = defineError('EnvelopeDamaged', 'violation', (why: string, options?: ErrorOptions) => [
  `the KMS envelope is damaged: ${why}`,
  'Verify the backup, and take the file from a second vault.',
  options,
]);
