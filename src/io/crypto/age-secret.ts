import { createCipheriv, createDecipheriv } from 'node:crypto';
import { Stanza } from 'age-encryption';
import type { ByteFilter } from '#core/ports.ts';
import { decryptWithCustomIdentity, encryptToRecipients } from './age.ts';

/** Its body is the file key in an AES key wrap (RFC 3394), which leaves a post-quantum recipient its strength. */
const STANZA = 'ledgerhold/secret/1';
const CIPHER = 'id-aes256-wrap';
const IV = Buffer.alloc(8, 0xa6);

/** Writes age files that `secret`, of 32 bytes, opens too. */
export function createSecretEncryption(recipients: readonly string[], secret: Uint8Array): ByteFilter {
  const wrapFileKey = (key: Uint8Array) => [new Stanza([STANZA], createCipheriv(CIPHER, secret, IV).update(key))];
  return (source) => encryptToRecipients(source, [...recipients, { wrapFileKey }]);
}

/** Rejects like `createAgeDecryption`'s filter. A wrong secret looks like damage. */
export function createSecretDecryption(secret: Uint8Array): ByteFilter {
  const unwrapFileKey = (stanzas: readonly Stanza[]) => {
    const body = stanzas.find(({ args }) => args[0] === STANZA)?.body;
    return body === undefined ? null : createDecipheriv(CIPHER, secret, IV).update(body);
  };
  return (source) => decryptWithCustomIdentity(source, { unwrapFileKey });
}
