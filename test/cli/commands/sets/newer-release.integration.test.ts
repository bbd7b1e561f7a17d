import { describe, expect, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import { assertNewestSignerKnown } from '#features/restore/shared/unknown-signer.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { forgeDocument, parseStoredJson } from '#test/support/forge.ts';
import { generateKeys, runToyBackup, toyProtocol } from '#test/support/sets/toy-sets.ts';
import { BACKED_UP_AT, SET_NODE, useStatusFolder } from '#test/support/status-folder.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { planRetention } from '#vault/retention/retain.ts';
import { verifyStoredSets } from '#vault/sets/status.ts';

const folder = useStatusFolder();
const { keys } = folder;
const MANIFEST = getManifestKey('toy-1', 2);
const RECEIPT = 'sets/toy-1/runs/two/1/receipts/ledger.end.json';
const LATER = { zoneOfTomorrow: 'later' };
const REQUIRES = { requires: ['time-travel'] };

async function createVault(): Promise<MemoryVault> {
  const vault = new MemoryVault();
  for (const slot of ['one', 'two']) await runToyBackup({ vault, keys, now: () => BACKED_UP_AT }, slot);
  return vault;
}

async function listProblemLevels(vault: MemoryVault): Promise<string[]> {
  const options = { trust: await resolveTrustedKeys(vault, [keys.publicKey]), lookupProtocol: () => toyProtocol };
  const sets = await verifyStoredSets(vault, 'toy-1', { others: 'kept' }, options);
  return [...new Set(sets.flatMap(({ findings }) => findings.map(({ level }) => level)))].filter(
    (each) => each !== 'note',
  );
}

const plan = (vault: MemoryVault) =>
  planRetention({
    vault,
    network: 'toy-net',
    node: 'toy-1',
    timeZone: 'UTC',
    now: BACKED_UP_AT,
    publicKeys: [keys.publicKey],
    keep: { keepLast: 1 },
  });

/** Adds a field to every object of a document, except to its maps of strings. */
function addEverywhere(value: unknown, name = ''): unknown {
  if (Array.isArray(value)) return value.map((each) => addEverywhere(each));
  if (typeof value !== 'object' || value === null || ['facts', 'notes', 'versions'].includes(name)) return value;
  return {
    ...Object.fromEntries(Object.entries(value).map(([key, each]) => [key, addEverywhere(each, key)])),
    ...LATER,
  };
}

describe('a backup with fields of a newer release', () => {
  test('verifies, is copied byte for byte, is followed by the next backup, and counts for retention', async () => {
    const vault = await createVault();
    for (const key of [RECEIPT.replace('.end', '.start'), RECEIPT, MANIFEST])
      await forgeDocument(vault.objects, keys.signer, key, (value) => addEverywhere(value) as object);
    expect(await listProblemLevels(vault)).toEqual([]);
    expect(await plan(vault)).toMatchObject({ sets: [{ keep: true }, { keep: false }] });
    await runToyBackup({ vault, keys, now: () => BACKED_UP_AT }, 'three');
    const second = new MemoryVault();
    await copyMissingVaultObjects(vault, second);
    expect(second.objects.get(MANIFEST)).toEqual(vault.objects.get(MANIFEST));
    expect(await listProblemLevels(second)).toEqual([]);
  });

  test.each([MANIFEST, RECEIPT])('is unknown, and not damaged, if %s requires a feature', async (key) => {
    const vault = await createVault();
    await forgeDocument(vault.objects, keys.signer, key, () => REQUIRES);
    expect(await listProblemLevels(vault)).toEqual(['unknown']);
  });

  test('that requires a feature stops retention, and is skipped only for a backup that the user names', async () => {
    const vault = await createVault();
    await forgeDocument(vault.objects, keys.signer, MANIFEST, () => REQUIRES);
    await expect(plan(vault)).rejects.toMatchObject({ name: 'UnknownFormat', kind: 'unknown' });
    const ctx = { ...(await folder.load([SET_NODE])), openVault: async () => vault };
    await expect(assertNewestSignerKnown(ctx, { node: 'toy-1' })).rejects.toMatchObject({
      message: expect.stringContaining('written by a newer release'),
      remedy: expect.stringContaining('--set toy-1/1'),
    });
    await expect(assertNewestSignerKnown(ctx, { node: 'toy-1', set: 'toy-1/1' })).resolves.toBeUndefined();
  });
});

describe.each([LATER, REQUIRES])('%j is damage', (fields) => {
  test.each([MANIFEST, RECEIPT])('in %s without a signature', async (key) => {
    const vault = await createVault();
    vault.objects.set(key, toCanonicalBytes({ ...parseStoredJson<object>(vault.objects, key), ...fields }));
    expect(await listProblemLevels(vault)).toContain('violation');
  });

  test('in a manifest that another key has signed', async () => {
    const vault = await createVault();
    await forgeDocument(vault.objects, generateKeys().signer, MANIFEST, () => fields);
    expect(await listProblemLevels(vault)).toContain('violation');
  });
});
