import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { writeMissingGenesisFiles } from '#features/setup/genesis-files.ts';
import { withDatadirLock } from '#ledgers/ethereum/restore/datadir-lock.ts';
import { createTempFolder } from '../../support/chain/geth.ts';

test('a new machine gets each stored genesis, but no file is replaced and no folder is created', async () => {
  await using folder = await createTempFolder();
  const at = (file: string) => join(folder.path, file);
  await writeFile(at('edited.json'), 'edited');
  await writeMissingGenesisFiles(new Map(['lost.json', 'edited.json', 'gone/x.json'].map((file) => [file, '{}'])), at);
  expect(await readFile(at('lost.json'), 'utf8')).toBe('{}');
  expect(await readFile(at('edited.json'), 'utf8')).toBe('edited');
  expect(existsSync(at('gone'))).toBe(false);
});

test('the error for a data directory without its parent names that cause', async () => {
  await using folder = await createTempFolder();
  await expect(withDatadirLock(join(folder.path, 'unmounted/geth/work'), async () => {})).rejects.toMatchObject({
    name: 'DatadirUnusable',
    message: expect.stringContaining('its parent folder does not exist'),
  });
});
