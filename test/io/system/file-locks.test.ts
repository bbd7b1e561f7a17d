import { writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { isLocked } from '#io/system/file-locks.ts';
import { describeOnLinux } from '../../support/platform.ts';

let folder = '';
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-locks-'));
});
afterAll(() => rm(folder, { recursive: true }));

describeOnLinux('the lock of a file', () => {
  test('a file is locked for as long as a process holds its lock', async () => {
    const path = join(folder, '.lock');
    expect(await isLocked(path)).toBe(false);
    writeFileSync(path, '');
    expect(await isLocked(path)).toBe(false);
    // SQLite takes an fcntl lock, as the node does.
    const database = new DatabaseSync(path);
    database.exec('PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE');
    expect(await isLocked(path)).toBe(true);
    database.close();
    expect(await isLocked(path)).toBe(false);
  });
});
