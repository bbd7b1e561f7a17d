import { expect, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getConfigKey } from '#vault/layout/layout.ts';
import { putSigned } from '#vault/logs/documents.ts';
import { resolveTrustedKeys, storeSignerPublicKey } from '#vault/logs/trust.ts';
import { readStoredConfigs } from '#vault/records/configs.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

test('a config that 0.12.0 has stored with `extended` is read whole', async () => {
  const vault = new MemoryVault();
  const { signer, publicKey } = generateKeys();
  const extended = { text: 'with dumpFrom', omitted: ['nodes[0].components.app.dumpFrom.via'] };
  const document = {
    format: 'ledgerhold/config/1',
    network: 'acme',
    n: 1,
    storedAt: '2027-01-05T10:00:00.000Z',
    nodes: ['bank'],
    text: 'without dumpFrom',
    omitted: [],
    extended,
    signer: await storeSignerPublicKey(vault, signer),
  };
  await putSigned(vault, signer, getConfigKey(1, sha256(toCanonicalBytes(document))), document);

  const stored = await readStoredConfigs(vault, await resolveTrustedKeys(vault, [publicKey]));

  expect(stored).toMatchObject({ current: [extended], findings: [] });
});
