import { chmodSync, chownSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { createPrivateCacheFolder, findQuickCommand } from '#cli/fast-start.ts';

test.each([
  ['list --json', 'list'],
  ['--json -c other.yaml status', 'status'],
  ['--config list backup', 'backup'],
  ['--config -c backup list', 'backup'],
  ['--config backup verify', undefined],
  ['members list', undefined],
  ['', undefined],
])('the bundle for `%s` is that of %s', (line, command) => {
  expect(findQuickCommand(line.split(' '))).toBe(command);
});

describe('the cache of compiled code', () => {
  let home: string;
  beforeEach(() => {
    home = mkdtempSync(join(tmpdir(), 'ledgerhold-home-'));
  });
  afterEach(() => rmSync(home, { recursive: true }));

  test('is in the home folder, if there is one', () => {
    expect(createPrivateCacheFolder(home)).toBe(join(home, '.cache/ledgerhold/compiled'));
    for (const none of [undefined, '', join(home, 'missing')]) expect(createPrivateCacheFolder(none)).toBeUndefined();
  });

  test.each(['.', '.cache', '.cache/ledgerhold', '.cache/ledgerhold/compiled'])(
    'is not used if others may write %s',
    (folder) => {
      mkdirSync(join(home, folder), { recursive: true });
      chmodSync(join(home, folder), 0o777);
      expect(createPrivateCacheFolder(home)).toBeUndefined();
    },
  );

  test('is not created in another user’s home folder, as under sudo', () => {
    const isRoot = process.geteuid?.() === 0;
    if (isRoot) chownSync(home, 65_534, 65_534);
    expect(createPrivateCacheFolder(isRoot ? home : '/')).toBeUndefined();
    expect(readdirSync(home)).toEqual([]);
  });
});
