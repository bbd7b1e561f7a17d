import { randomBytes } from 'node:crypto';
import { expect, test } from '@jest/globals';
import { generateHybridIdentity } from 'age-encryption';
import { createAgeDecryption, generateAgeIdentity, listAgeRecipients } from '#io/crypto/age.ts';
import { createSecretDecryption, createSecretEncryption } from '#io/crypto/age-secret.ts';
import { readAllBytes, toByteStream } from '#io/streams/chunks.ts';

const PLAIN = Buffer.from('a dump');
const createClassic = async () => (await generateAgeIdentity()).identity;

test.each([
  ['a classic recipient', [createClassic]],
  ['a post-quantum recipient', [generateHybridIdentity]],
  ['recipients of both kinds', [createClassic, generateHybridIdentity]],
])('a file for %s and a key of our own kind opens with each of them', async (_, generators) => {
  const identities = await Promise.all(generators.map((generate) => generate()));
  const secret = randomBytes(32);
  const encrypt = createSecretEncryption(await listAgeRecipients(identities.join('\n')), secret);

  const file = await readAllBytes(encrypt(toByteStream(PLAIN)));

  for (const decrypt of [...identities.map(createAgeDecryption), createSecretDecryption(secret)])
    expect(Buffer.from(await readAllBytes(decrypt(toByteStream(file))))).toEqual(PLAIN);
});
