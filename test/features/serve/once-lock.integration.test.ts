import { mkdtemp, readdir, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { withOnceLock } from '#features/serve/once-lock.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import { findConfigStateFolders, probeStateFolder } from '#features/shared/state.ts';
import { createLeaseHolderId } from '#local/holder.ts';

test('a second `serve --once` is refused while the first runs, but not by the lock of a killed one', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
  const secrets = { env: { STATE_DIRECTORY: folder } };
  const ctx = {
    path: () => folder,
    configFile: 'a.yaml',
    config: { network: 'lab' },
    secrets,
  } as unknown as LoadedConfig;
  const serve = (configFile = 'a.yaml') => withOnceLock({ ...ctx, configFile }, async () => 'served');
  try {
    expect(await serve()).toBe('served');
    await probeStateFolder(ctx);
    await expect(withOnceLock(ctx, serve)).rejects.toMatchObject({ name: 'ServeRunning' });
    expect(await withOnceLock(ctx, () => serve('b.yaml'))).toBe('served');
    const { current } = findConfigStateFolders(ctx);
    await symlink(createLeaseHolderId().split('/').with(4, '0').join('/'), join(current, 'a.yaml-once.lock'));
    expect([await serve(), await readdir(current)]).toEqual(['served', []]);
  } finally {
    await rm(folder, { recursive: true });
  }
});
