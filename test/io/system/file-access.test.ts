import { chmod, mkdtempDisposable, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { applyAccess, locateAccess, readAccess } from '#io/system/file-access.ts';

test.each([
  ['700', '700', '644'],
  ['755', '755', '644'],
  ['700', '755', '600'],
  ['750', '755', '640'],
])('a key of mode 644, in a folder that had %s and has %s, gets %s', async (before, now, mode) => {
  // The run's own temporary folder may be closed, and would then protect the key.
  await using folder = await mkdtempDisposable('/tmp/ledgerhold-access-');
  const key = join(folder.path, 'key');
  await writeFile(key, 'a key');
  await chmod(key, 0o644);
  await chmod(folder.path, before);
  const stored = readAccess(key, []);
  await chmod(key, 0o600);
  await chmod(folder.path, now);

  await applyAccess(locateAccess(key, stored), [key]);

  expect(((await stat(key)).mode & 0o777).toString(8)).toBe(mode);
});
