import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { createNextSigningKey, getNextKeyFileName, SigningKeyJson } from '#features/keys/rotate-signing-key.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { loadTestContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const CONFIG = `network: toy-net
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: toy-1, protocol: canton, components: { participant: { postgres: { url: { env: URL } } } } }
`;

const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-signing-key-'));
afterAll(() => rm(cwd, { recursive: true }));

test('after a signing key rotation, a user who trusts either the old or the new key trusts both', async () => {
  const current = generateKeys();
  await writeFile(join(cwd, 'signing-key.pem'), current.privateKey, { mode: 0o600 });
  await writeFile(join(cwd, 'ledgerhold.yaml'), CONFIG);
  const ctx = await loadTestContext({ cwd });

  const result = await createNextSigningKey(ctx, { keyFile: 'next.pem' });

  expect(result).toMatchObject({ from: await current.signer.fingerprint(), signing: 'keyFile: "next.pem"' });
  assertMatchesSchema(SigningKeyJson, result);
  for (const key of [current.publicKey, await readFile(result.publicKey, 'utf8')]) {
    const trusted = await resolveTrustedKeys(await ctx.openVault(), [key]);
    expect([...trusted.keys()].sort()).toEqual([result.from, result.to].sort());
  }
  expect(await createNextSigningKey(ctx, { keyFile: 'next.pem' })).toEqual(result);
});

test.each([
  ['signing-key.pem', 'signing-key-2.pem'],
  ['/etc/keys-1/signing-key-9.pem', '/etc/keys-1/signing-key-10.pem'],
  ['./key', './key-2'],
  ['./a.b/key', './a.b/key-2'],
])('when the signing key in the file %s is rotated, the new key’s file is named %s', (name, next) => {
  expect(getNextKeyFileName(name)).toBe(next);
});
