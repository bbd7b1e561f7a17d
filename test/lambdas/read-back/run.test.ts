import { expect, test } from '@jest/globals';
import { run } from '#lambdas/read-back/run.ts';
import { readAuditRecord } from '#vault/audit/records.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { generateKeys, runToyBackup } from '../../support/sets/toy-sets.ts';

test('re-verifying backups repairs the main vault from the off-site one, but only reports off-site damage', async () => {
  const fixture = { vault: new MemoryVault(), keys: generateKeys() };
  const { vault, keys } = fixture;
  const second = new MemoryVault();
  await runToyBackup(fixture, 'one');
  await copyMissingVaultObjects(vault, second);
  const [app = '', ledger = ''] = [...vault.objects.keys()].filter((key) => /\/1\/(app|ledger)\./.test(key));
  vault.objects.delete(app);
  second.objects.delete(ledger);
  const journal = { note: () => {}, failure: () => {} };
  const clock = { now: () => new Date('2026-11-02T00:00:00Z') };
  const ports = { vault, second, signer: keys.signer, network: 'toy-net', bytesPerDay: 1e9, clock, journal };
  expect(await run({}, ports)).toMatchObject({ whole: 1, repaired: 1, damaged: 1 });
  expect([vault.objects.has(app), second.objects.has(ledger)]).toEqual([true, false]);
  const { audit } = (await readAuditRecord({ vault, role: 'first' }, new Map())) ?? {};
  expect(audit?.losses).toMatchObject([{ code: 'FILE_MISSING', key: app, seq: 1, component: 'app' }]);
});
