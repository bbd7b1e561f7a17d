import { randomBytes } from 'node:crypto';
import type { KMSClient } from '@aws-sdk/client-kms';
import { createEnvelopeDecryption, createKmsEncryption } from '#aws/kms/kms-envelope.ts';
import { collect, splitIntoChunks } from '../support/bytes.ts';
import { testWithDamage } from '../support/damage.ts';

const dataKey = randomBytes(32);
/** Its users overwrite a data key, so each gets a copy. */
const getDataKey = async () => Buffer.from(dataKey);
const kms = { send: async () => ({ Plaintext: await getDataKey(), CiphertextBlob: Buffer.from('wrapped') }) };
const encrypt = createKmsEncryption(kms as unknown as KMSClient, 'alias/backups').filter({ node: 'bank' });

testWithDamage(
  'a KMS envelope',
  () => collect(encrypt(splitIntoChunks(Buffer.from('a line of text'), 50))),
  (bytes) => collect(createEnvelopeDecryption(getDataKey, { node: 'bank' })(splitIntoChunks(bytes, 50))),
);
