import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { parseHosting } from '#protocols/canton/export/hosting.ts';
import { encodeHostingTransaction, hashTransaction } from '#protocols/canton/import/hosting-transaction.ts';
import { parsePublicKey, verifySignature } from '#protocols/canton/import/signatures.ts';
import { listNestedFields } from '#protocols/canton/protobuf.ts';

const FILE = new URL('../../../fixtures/canton/hostings-3.8.json', import.meta.url);
const ROWS = JSON.parse(readFileSync(FILE, 'utf8')) as Record<'party' | 'hash' | 'instance', string>[];

const recorded = ROWS.map(({ party, hash, instance }) => {
  const bytes = Buffer.from(instance, 'base64');
  return { name: party.split('::')[0], party, hash, bytes, ...parseHosting('', bytes) };
});

describe('the hostings that Canton 3.8 has stored', () => {
  test.each(recorded)('our hash of $name at serial $serial equals Canton’s', ({ hash, hosts, ...hosting }) => {
    const transactions = hosts.map((host) => encodeHostingTransaction({ ...hosting, ...host, format: 31 }));
    expect(transactions.map(hashTransaction)).toEqual([hash]);
  });

  // A party's first hosting has a signature of several hashes at once.
  const moved = recorded.filter(({ serial, signingKeys }) => serial > 1 && signingKeys !== undefined);
  test.each(moved)('we accept and encode the signature of $name as Canton does', ({ hash, bytes, signingKeys }) => {
    const key = parsePublicKey(Buffer.from(signingKeys?.keys[0] ?? '', 'base64'));
    const stored = listNestedFields(bytes, [1, 2]).filter((each) => each.includes(key.fingerprint));
    const signatures = stored.flatMap((each) => listNestedFields(each, [2]));

    expect(stored).toHaveLength(1);
    expect(signatures.map((each) => verifySignature(hash, key, each))).toEqual(stored);
  });
});
