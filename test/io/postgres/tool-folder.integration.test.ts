import { chmod, mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { selectArchiveReader } from '#io/postgres/dumped-rows.ts';
import { selectOldestCompatibleToolFolder } from '#io/postgres/dumps/tool.ts';
import { listToolFolders, requireToolFolder, type ToolFolder } from '#io/postgres/tool-folder.ts';

const named = (major: number, given = false): ToolFolder => ({
  folder: `/tools/${major}`,
  version: `${major}.3`,
  major,
  given,
});

describe('the tools for a dump', () => {
  const found = [18, 17, 15, 14].map((major) => named(major));

  test.each([
    ['15.18 (Debian 15.18-0+deb12u1)', 15],
    ['16.2', 17],
    ['18beta1', 18],
    ['13.1', 14],
  ])('PostgreSQL %s is dumped with the oldest compatible pg_dump, %i', (server, major) => {
    expect(selectOldestCompatibleToolFolder(found, undefined, server)).toEqual(named(major));
  });

  test('the configured PostgreSQL tools are used, unless they are older than the server, which is an error', () => {
    expect(selectOldestCompatibleToolFolder([named(17, true), ...found], '/tools/17', '15.1').major).toBe(17);
    expect(() => selectOldestCompatibleToolFolder([named(14, true), ...found], '/tools/14', '15.1')).toThrow(
      expect.objectContaining({ name: 'ToolOlderThanServer', message: expect.stringContaining('/tools/14') }),
    );
  });

  test('missing dump tools are reported, with what to install', () => {
    expect(() => selectOldestCompatibleToolFolder(found, undefined, '19.1')).toThrow(
      expect.objectContaining({
        name: 'ToolOlderThanServer',
        // `postgres install` has no package of it.
        remedy: expect.stringMatching(/^Install PostgreSQL 19 [^`]* on the PATH\.$/),
      }),
    );
    expect(() => selectOldestCompatibleToolFolder([], undefined, '16.2')).toThrow(
      expect.objectContaining({ name: 'NoPostgresTools' }),
    );
  });
});

describe('the tools that read an archive', () => {
  // Archives: 1.14 of pg_dump up to 15, 1.15 of 16, 1.16 since 17.
  test.each([
    [14, [14, 18], 14],
    [15, [15, 16, 17], 16],
    [16, [15, 16, 17, 18], 17],
  ])(
    'a dump of format 1.%i, with PostgreSQL versions %j installed, is read by pg_restore %i',
    (minor, found, major) => {
      const folders = found.map((each) => named(each));
      expect(selectArchiveReader(folders, minor)).toEqual(named(major));
    },
  );

  test('missing restore tools are reported, with what to install', () => {
    expect(() => selectArchiveReader([named(15)], 16)).toThrow(
      expect.objectContaining({ name: 'NoPostgresTools', remedy: expect.stringContaining('postgres install 18') }),
    );
  });
});

describe('folders of PostgreSQL’s programs', () => {
  let root: string;
  beforeAll(async () => {
    root = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
    await install('path', '16.1');
    await install('given', '14.9');
    await install('cache/postgres/programs-17.11.0/bin', '17.11');
    await install('cache/postgres/server-18.7.0-beta.19/bin', '18.7');
    await install('broken', '');
    await mkdir(join(root, 'links'));
    await symlink(join(root, 'path/psql'), join(root, 'links/psql'));
    await writeFile(join(root, 'pg_wrapper'), '#!/bin/sh\necho psql 15.1\n', { mode: 0o755 });
    await mkdir(join(root, 'wrapped'));
    await symlink(join(root, 'pg_wrapper'), join(root, 'wrapped/psql'));
  });
  afterAll(() => rm(root, { recursive: true }));

  const install = async (folder: string, version: string) => {
    await mkdir(join(root, folder), { recursive: true });
    const script = version === '' ? 'exit 127' : `echo "psql (PostgreSQL) ${version} (somebody's 9.9)"`;
    await writeFile(join(root, folder, 'psql'), `#!/bin/sh\n${script}\n`);
    await chmod(join(root, folder, 'psql'), 0o755);
  };
  const environment = () => ({
    LEDGERHOLD_CACHE: join(root, 'cache'),
    PATH: ['broken', 'wrapped', 'links', 'path'].map((name) => join(root, name)).join(':'),
  });
  /** Less what the machine's own packages have installed. */
  const ours = async (given?: string) =>
    (await listToolFolders(['psql'], given, environment()))
      .filter(({ folder }) => folder.startsWith(root))
      .map(({ folder, version }) => `${folder.slice(root.length + 1)} ${version}`);

  test('PostgreSQL binaries are found in the configured folder, PATH and download cache', async () => {
    const found = [
      'path 16.1',
      'cache/postgres/server-18.7.0-beta.19/bin 18.7',
      'cache/postgres/programs-17.11.0/bin 17.11',
    ];
    expect(await ours()).toEqual(found);
    expect(await ours(join(root, 'given'))).toEqual(['given 14.9', ...found]);
  });

  test('a configured folder of PostgreSQL tools that do not work is an error, and PATH is not tried', async () => {
    expect(await requireToolFolder(['psql'], join(root, 'given'), environment())).toMatchObject({
      major: 14,
      given: true,
    });
    await expect(requireToolFolder(['psql'], join(root, 'broken'), environment())).rejects.toMatchObject({
      name: 'NoPostgresTools',
    });
  });
});
