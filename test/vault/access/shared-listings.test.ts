import { expect, test } from '@jest/globals';
import type { Vault } from '#core/vault.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { withSharedManifestListings } from '#vault/access/shared-listings.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { listManifestSeqs } from '#vault/logs/manifests.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';

const SEQS = Array.from({ length: 2500 }, (_, n) => n + 1);

function buildVault(): CountingVault {
  const vault = new CountingVault();
  for (const seq of SEQS) vault.overwrite(getManifestKey('bank', seq), new Uint8Array());
  return vault;
}

test('readers of the same manifests share each page, and get all keys', async () => {
  const vault = buildVault();
  const shared = withSharedManifestListings(vault);

  expect(await Promise.all([1, 2].map(() => listManifestSeqs(shared, 'bank')))).toEqual([SEQS, SEQS]);
  expect(await listManifestSeqs(shared, 'bank', 2400)).toEqual(SEQS.slice(2400));
  expect(vault.requests).toBe(3);
});

test('a listing that fails midway fails for all its readers, and is not taken for a shorter one', async () => {
  const vault = buildVault();
  let hasFailed = false;
  const list: Vault['list'] = async function* (prefix, after) {
    for await (const object of vault.list(prefix, after)) {
      if (object.key === getManifestKey('bank', 1001) && !hasFailed) {
        hasFailed = true;
        throw new Error('the second page is lost');
      }
      yield object;
    }
  };
  const shared = withSharedManifestListings({ ...forwardVault(vault), list });

  const results = await Promise.allSettled([1, 2].map(() => listManifestSeqs(shared, 'bank')));
  expect(results.map(({ status }) => status)).toEqual(['rejected', 'rejected']);
  expect(await listManifestSeqs(shared, 'bank')).toEqual(SEQS);
});
