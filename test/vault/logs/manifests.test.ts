import { expect, test } from '@jest/globals';
import { NodeName } from '#core/names.ts';
import { requireSetBySelector } from '#vault/logs/manifests.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { generateKeys, runToyBackup } from '../../support/sets/toy-sets.ts';

test('an ambiguous backup name lists the matching backups of both nodes', async () => {
  const fixture = { vault: new MemoryVault(), keys: generateKeys() };
  for (const node of ['toy-1', 'toy-2'])
    await runToyBackup(fixture, '2026-11-01T00:00:00Z', { node: NodeName.parse(node) });
  for (const word of ['latest', '1', '2026-11-01T00:00:00Z']) {
    await expect(requireSetBySelector(fixture.vault, word)).rejects.toMatchObject({
      name: 'NoSuchSet',
      message: `${word} may mean any of these backups: toy-1/1, toy-2/1`,
    });
  }
  expect(await requireSetBySelector(fixture.vault, 'latest', 'toy-2')).toMatchObject({ id: 'toy-2/1' });
});

test('asking for an unknown node’s backup fails, and suggests `ledgerhold list`', async () => {
  const fixture = { vault: new MemoryVault(), keys: generateKeys() };
  await runToyBackup(fixture, '2026-11-01T00:00:00Z');
  await expect(requireSetBySelector(fixture.vault, 'latest', 'toy-9')).rejects.toMatchObject({
    message: 'this vault has no backup latest of toy-9',
    remedy: '`ledgerhold list` lists what it has.',
  });
});
