import { generateKeyPairSync } from 'node:crypto';
import { describe, expect, test } from '@jest/globals';
import { deriveNodeId } from '#protocols/ethereum/nodes/node-id.ts';
import { findNodeKeys } from '#protocols/ethereum/nodes/node-key.ts';

describe.each(['secp256k1', 'prime256v1'])('a key on %s', (namedCurve) => {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve });
  const id = publicKey.export({ type: 'spki', format: 'der' }).subarray(-64).toString('hex');
  const hex = Buffer.from(privateKey.export({ format: 'jwk' }).d ?? '', 'base64url').toString('hex');
  const der = privateKey.export({ type: 'pkcs8', format: 'der' });

  test.each<[string, string | Buffer]>([
    ['digits', hex],
    ['digits with a prefix, capitals and a line end', `0x${hex.toUpperCase()}\r\n`],
    ['DER in base64, as KMS returns it', der.toString('base64')],
    ['binary DER', der],
    ['DER of SEC 1', privateKey.export({ type: 'sec1', format: 'der' })],
    ['PEM', privateKey.export({ type: 'sec1', format: 'pem' })],
    ['a value in JSON', JSON.stringify({ name: 'bank-a', port: 1, more: null, nodekey: hex })],
    ['a nested value in JSON', JSON.stringify([{ keys: { node: hex } }])],
    ['a line among others', `# bank-a\nKEY=0x${hex}\nPORT=1\n`],
  ])('is found as %s', (_, value) => {
    expect(findNodeKeys(Buffer.from(value), [id])).toMatchObject([{ hex, id }]);
    expect(deriveNodeId(hex, id)).toBe(id);
  });
});

test.each([
  ['nothing', ''],
  ['a password', 'k#9!placeholder'],
  ['zero', '0'.repeat(64)],
  ['too few digits', 'a'.repeat(63)],
  ['damaged JSON', '{"key":'],
  ['damaged PEM', '-----BEGIN PRIVATE KEY-----'],
  ['a key of another kind', generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' })],
])('%s is no key', (_, value) => {
  expect(findNodeKeys(Buffer.from(value))).toEqual([]);
});
