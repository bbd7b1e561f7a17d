import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { loadEarlierKeyFingerprints } from '#lib/app/earlier-keys.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-earlier-keys-'));
afterAll(() => rmSync(folder, { recursive: true }));

test('old signing keys in the config are not trusted when an S3 vault is read as of a past time', () => {
  const vault = { s3: { bucket: 'acme-second', asOf: '2026-11-21T08:00:00Z' } };
  const signing = { kms: 'new', earlier: ['a'.repeat(64)] };
  expect(loadEarlierKeyFingerprints({ signing, vault }).fingerprints).toEqual([]);
});

test('an earlier signing key may be given as a file, as PEM text, or as a fingerprint', async () => {
  const one = generateKeys();
  const two = generateKeys();
  const three = generateKeys();
  writeFileSync(join(folder, 'old.pem'), one.publicKey);
  const fingerprints = await Promise.all([one, two, three].map(({ signer }) => signer.fingerprint()));
  const signing = { kms: 'key', earlier: ['./old.pem', two.publicKey, fingerprints[2]] };
  const text = `network: acme
signing: ${JSON.stringify(signing)}
nodes: [{ name: p-1, protocol: canton, components: { participant: { rds: a } } }]
`;
  const config = parseConfigForCdkDeploy(join(folder, 'ledgerhold.yaml'), text);
  expect(loadEarlierKeyFingerprints(config)).toEqual({ fingerprints, remarks: [] });
});
