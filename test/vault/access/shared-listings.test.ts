import { expect, test } from '@jest/globals';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { shareListings, withSharedManifestListings } from '#vault/access/shared-listings.ts';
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

const NODES = Array.from({ length: 20 }, (_, n) => `bank-${n}`);

test.each([
  ['one listing serves all but two nodes', 2, undefined, 3],
  ['each node has its own listing if the folder is long', 60, undefined, 21],
  ['each node has its own listing if that of the folder is denied', 2, 'restores/', 20],
])('%s, and gets only its own records', async (_, records, denied, requests) => {
  const vault = new CountingVault();
  const listOwn = (node: string) => SEQS.slice(0, records).map((n) => `restores/${node}/${1000 + n}`);
  for (const key of NODES.flatMap(listOwn)) vault.overwrite(key, new Uint8Array());
  const list: Vault['list'] = async function* (prefix, after) {
    if (prefix === denied) throw new VaultUnavailable('access denied', 'Allow it.');
    yield* vault.list(prefix, after);
  };
  const shared = shareListings({ ...forwardVault(vault), list });

  const listKeys = (node: string) => Array.fromAsync(shared.list(`restores/${node}/`), ({ key }) => key);
  expect(await Promise.all(NODES.map(listKeys))).toEqual(NODES.map(listOwn));
  expect(vault.requests).toBe(requests);
});
