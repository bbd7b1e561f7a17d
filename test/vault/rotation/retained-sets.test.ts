import { expect, test } from '@jest/globals';
import { formatSetRanges } from '#core/rotation/format-set-ranges.ts';
import { getManifestKey, getTombstoneKey } from '#vault/layout/layout.ts';
import { createCachedRetainedSetsReader, readKeysOfSets, sampleRetainedSets } from '#vault/rotation/retained-sets.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { backUpWithNotes } from '../../support/rotation/backup-with-notes.ts';

test('the retained backups that still depend on each KMS key are listed correctly', async () => {
  const vault = new MemoryVault();
  const notes = [{ kmsKeys: 'old' }, { kmsKeys: 'old' }, { kmsKeys: 'new old', sealedWith: 'wrapper' }, {}];
  for (const [n, each] of notes.entries()) await backUpWithNotes(vault, 'toy-1', `slot-${n}`, each);
  await backUpWithNotes(vault, 'toy-2', 'slot', { kmsKeys: 'new' });
  await vault.putOnce(getTombstoneKey('toy-1', 1), Buffer.from('{}'));
  let now = new Date('2026-11-01T00:00:00Z');
  const keptSets = createCachedRetainedSetsReader(vault, { now: () => now });
  const all = ['toy-1/2', 'toy-1/3', 'toy-1/4', 'toy-2/1'];
  const byKey = { old: ['toy-1/2', 'toy-1/3'], new: ['toy-1/3', 'toy-2/1'], wrapper: ['toy-1/3'] };
  const read = async () => {
    const kept = await keptSets();
    return { all: kept.all, byKey: Object.fromEntries(kept.byKey) };
  };
  expect(await read()).toEqual({ all, byKey });

  await backUpWithNotes(vault, 'toy-2', 'later', {});
  expect((await read()).all).toEqual(all);
  // A manifest that was read once is not read again.
  vault.objects.delete(getManifestKey('toy-1', 3));
  await vault.putOnce(getManifestKey('toy-1', 3), Buffer.from('damaged'));
  now = new Date('2026-11-01T01:00:00Z');
  expect(await read()).toEqual({ all: [...all, 'toy-2/2'], byKey });
});

test('a sample of the backups finds where each KMS key begins and ends, also next to a damaged manifest', async () => {
  const vault = new MemoryVault();
  const keys = ['a', 'a b', 'b', 'c'].flatMap((key) => Array<string>(9).fill(key));
  for (const [n, kmsKeys] of keys.entries()) await backUpWithNotes(vault, 'toy-1', `slot-${n}`, { kmsKeys });
  vault.objects.set(getManifestKey('toy-1', 1), Buffer.from('damaged'));

  const all = await createCachedRetainedSetsReader(vault, { now: () => new Date(0) })();
  expect(await sampleRetainedSets(vault)).toEqual(all);
  expect([...(await readKeysOfSets(vault, ['toy-1/10'])).byKey.keys()]).toEqual(['a', 'b']);
});

test('a list of consecutive backup ids is abbreviated to a range', () => {
  expect(formatSetRanges(['a/1', 'a/2', 'a/3', 'a/5', 'b/6'])).toBe('a/1–3, a/5, b/6');
  expect(formatSetRanges(Array.from({ length: 22 }, (_, n) => `a/${2 * n}`))).toMatch(
    /^a\/0, .*, a\/38, 2 more ranges$/,
  );
});
