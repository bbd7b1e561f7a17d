import { expect, test } from '@jest/globals';
import { compareLog, getNodeLogs } from '#vault/members/compare-logs.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { generateKeys, runToyBackup } from '../../support/sets/toy-sets.ts';

test('an off-site vault with one more backup than the main one is newer, even if that backup is unsigned', async () => {
  const keys = generateKeys();
  const vault = new MemoryVault();
  const copy = new MemoryVault();
  const compare = async () => (await compareLog(vault, copy, getNodeLogs('toy-1').sets)).state;
  await runToyBackup({ vault, keys }, 'common');
  for (const [key, bytes] of vault.objects) copy.objects.set(key, bytes);
  await runToyBackup({ vault: copy, keys }, 'only-in-the-copy');
  for (const key of copy.objects.keys()) if (key.includes('/manifests/00000002-')) copy.objects.delete(key);
  expect(await compare()).toBe('behind');
  await runToyBackup({ vault, keys }, 'only-in-the-vault');
  expect(await compare()).toBe('forked');
});

test.each<[string, RegExp, Buffer | undefined]>([
  ['without its signature', /manifests\/0+1-/, undefined],
  ['missing', /manifests\/0+1\.json/, undefined],
  ['garbled', /manifests\/0+1\.json/, Buffer.from('garbled')],
])('another branch is told from a copy while the vault’s manifest is %s', async (_, pattern, bytes) => {
  const keys = generateKeys();
  const vault = new MemoryVault();
  const copy = new MemoryVault();
  const branch = new MemoryVault();
  await runToyBackup({ vault, keys }, 'ours');
  await runToyBackup({ vault: branch, keys }, 'theirs');
  for (const [key, body] of vault.objects) copy.objects.set(key, body);
  await runToyBackup({ vault, keys }, 'later');
  const key = [...vault.objects.keys()].find((each) => pattern.test(each)) ?? '';
  if (bytes === undefined) vault.objects.delete(key);
  else vault.objects.set(key, bytes);
  const compare = async (other: MemoryVault) => (await compareLog(vault, other, getNodeLogs('toy-1').sets)).state;
  expect(await compare(branch)).toBe('forked');
  expect(await compare(copy)).toBe(key.endsWith('.sig') ? 'contained' : 'vault-damaged');
});
