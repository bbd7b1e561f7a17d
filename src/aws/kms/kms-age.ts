import type { KMSClient } from '@aws-sdk/client-kms';
import { Stanza } from 'age-encryption';
import type { ByteFilter, Encryption } from '#core/ports.ts';
import { createAgeEncryption, decryptWithCustomIdentity, encryptToRecipients } from '#io/crypto/age.ts';
import { peekHead, readAllBytes, toByteStream } from '#io/streams/chunks.ts';
import { createEnvelopeDecryption, createKmsEncryption, type UnwrapKey } from './kms-envelope.ts';

/** The age stanza whose body is the file key in a KMS envelope (`spec/formats/kms-envelope-v1.md`). */
const STANZA = 'ledgerhold/kms-envelope/1';
const AGE_MAGIC = 'age-encryption.org/';

/**
 * Encrypts with the KMS key. With recipients it writes age files that each of them opens too, without AWS. Throws
 * `InvalidRecipient`.
 */
export function createDeployedEncryption(client: KMSClient, keyArn: string, recipients: readonly string[]): Encryption {
  const kms = createKmsEncryption(client, keyArn);
  if (recipients.length === 0) return kms;
  return {
    // Without `kmsKey`, because these files outlive that key.
    ...createAgeEncryption(recipients),
    filter: (context) => (source) => {
      const wrapFileKey = async (key: Uint8Array) => [
        new Stanza([STANZA], await applyFilter(kms.filter(context), key)),
      ];
      return encryptToRecipients(source, [...recipients, { wrapFileKey }]);
    },
  };
}

/**
 * Decrypts both forms that `createDeployedEncryption` writes, with KMS. Rejects like `createEnvelopeDecryption`, or with
 * `WrongIdentity` for an age file that only its recipients can open.
 */
export function createDeployedDecryption(unwrap: UnwrapKey): ByteFilter {
  const openEnvelope = createEnvelopeDecryption(unwrap);
  const unwrapFileKey = async (stanzas: readonly Stanza[]) => {
    const stanza = stanzas.find(({ args }) => args[0] === STANZA);
    return stanza === undefined ? null : applyFilter(openEnvelope, stanza.body);
  };
  return async function* (source) {
    const { head, bytes: file } = await peekHead(source, AGE_MAGIC.length);
    const isAge = head.toString('latin1', 0, AGE_MAGIC.length) === AGE_MAGIC;
    yield* isAge ? decryptWithCustomIdentity(file, { unwrapFileKey }) : openEnvelope(file);
  };
}

const applyFilter = (filter: ByteFilter, bytes: Uint8Array) => readAllBytes(filter(toByteStream(bytes)));
