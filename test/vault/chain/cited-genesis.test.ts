import { expect, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import type { ChainManifest } from '#core/chain/chain.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';
import { findCitedGenesisDamage } from '#vault/chain/cited-genesis.ts';
import { getGenesisKey } from '#vault/layout/layout.ts';
import { putSigned } from '#vault/logs/documents.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';

test('a whole and signed genesis is damaged if the manifest cites another digest', async () => {
  const vault = new MemoryVault();
  const { signer, publicKey } = generateKeys();
  const genesis = {
    format: 'ledgerhold/chain-genesis/1',
    network: 'toy-net',
    node: 'chain',
    version: 1,
    storedAt: '2026-11-01T00:00:00Z',
    text: '{}',
    signer: await signer.fingerprint(),
  };
  const digest = sha256(toCanonicalBytes(genesis));
  const { key } = await putSigned(vault, signer, getGenesisKey('chain', 1, digest), genesis);
  const trust = await resolveTrustedKeys(vault, [publicKey]);
  const findDamage = (cited: string) =>
    findCitedGenesisDamage(vault, trust, { genesis: [{ key, sha256: cited }] } as unknown as ChainManifest);

  expect(await findDamage(digest)).toEqual([]);
  // The key has only the first 16 digits.
  expect(await findDamage(digest.slice(0, 16).padEnd(64, '0'))).toMatchObject([{ code: 'DOCUMENT_DAMAGED' }]);
});
