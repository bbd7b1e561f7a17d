import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { CONDA_PACKAGES } from '#io/postgres/packages/pinned.ts';
import { runCli } from '../../support/cli/cli.ts';

/** Of the versions that are known for this kind of machine. */
const describeWhereKnown = `${process.platform} ${process.arch}` === 'linux x64' ? describe : describe.skip;

describeWhereKnown('postgres install', () => {
  let cwd: string;
  beforeAll(async () => {
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
  });
  afterAll(() => rm(cwd, { recursive: true }));
  const install = (...args: string[]) =>
    runCli(['postgres', 'install', ...args], { cwd, env: { LEDGERHOLD_CACHE: cwd, CONDA_CHANNEL_ALIAS: 'none' } });

  test('`postgres install` does not reinstall PostgreSQL versions that are already installed', async () => {
    const installed = [16, 18].map((major) => {
      const { path = '' } = CONDA_PACKAGES.find((each) => each.path.includes(`/postgresql-${major}.`)) ?? {};
      const version = /-([\d.]+)-/.exec(path)?.[1];
      return { part: 'server', version, folder: join(cwd, `postgres/server-${version}`), kept: true };
    });
    for (const { folder } of installed) await mkdir(folder, { recursive: true });
    const both = await install('16', '18', '--json');
    const newest = await install('18');
    expect([both.exit, both.json()]).toEqual([0, { ok: true, code: 'INSTALLED', installed }]);
    expect(newest.stdout).toContain('already installed');
    expect(newest.stdout).not.toContain('ICU');
    expect((await install('16')).stdout).toContain('Servers before 17 have no ICU');
  });

  test.each([
    ['9', 'NoPostgresPackage'],
    ['16.2', 'UsageError'],
  ])('installing PostgreSQL version %s is refused', async (version, name) => {
    const refused = await install(version, '--json');
    expect([refused.exit, refused.json()]).toEqual([
      2,
      expect.objectContaining({ error: expect.objectContaining({ name }) }),
    ]);
  });
});
