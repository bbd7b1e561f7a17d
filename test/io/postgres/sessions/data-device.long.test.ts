import { chmod, mkdir, stat, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { parseConnection } from '#io/postgres/connection.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { isDataOnEbsVolume } from '#io/postgres/sessions/data-device.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { createTempFolder } from '#test/support/chain/geth.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';

const VOLUME = 'vol-0a1b2c3d4e5f67890';
const SERIALS = { own: 'vol0a1b2c3d4e5f67890', other: 'vol0fffffffffffffff0', local: 'AWS1A2B3C4D5E6F7G8H9' };

/** Block devices as Linux shows them: each links to the devices below it. */
const MAPPED = {
  lvm: ['own/part'],
  encrypted: ['lvm'],
  striped: ['own', 'other'],
  spanning: ['own/part', 'local'],
  encryptedSpanning: ['spanning'],
  withoutSerial: ['own', 'loop'],
  raid: ['own'],
};

describeWithPostgres('the EBS volume of a data folder', () => {
  let server: ThrowawayPostgres;
  beforeAll(async () => {
    server = await startTestPostgres();
  });
  afterAll(() => server.stop());

  test.each([
    ['own', true],
    ['own/part', true],
    ['encrypted', true],
    ['other', false],
    ['other/part', false],
    ['striped', false],
    ['spanning', false],
    ['encryptedSpanning', false],
    ['withoutSerial', false],
    ['raid/part', true],
    ['spanning/part', false],
    ['local', undefined],
    ['loop', undefined],
    ['absent', undefined],
  ])('is compared if the folder is on the device %s', async (device, wanted) => {
    await using folder = await createTempFolder();
    await chmod(folder.path, 0o755);
    const link = async (target: string, path: string) => {
      await mkdir(dirname(join(folder.path, path)), { recursive: true });
      await symlink(join(folder.path, target), join(folder.path, path));
    };
    for (const [disk, serial] of Object.entries(SERIALS)) {
      await mkdir(join(folder.path, disk, 'device'), { recursive: true });
      await writeFile(join(folder.path, disk, 'device/serial'), `${serial}\n`);
    }
    for (const name of [...Object.keys(SERIALS), ...Object.keys(MAPPED), 'loop']) {
      await mkdir(join(folder.path, name, 'part'), { recursive: true });
      await writeFile(join(folder.path, name, 'part/partition'), '1\n');
    }
    for (const [name, below] of Object.entries(MAPPED))
      for (const [index, target] of below.entries()) await link(target, `${name}/slaves/${index}`);

    const { dev } = await stat(server.socketDir);
    const major = Math.floor(dev / 256) % 4096;
    const minor = (dev % 256) + Math.floor(dev / 2 ** 20) * 256;
    await link(device, `block/${major}:${minor}`);

    await using session = await openSession(parseConnection({ url: server.url('postgres') }), {
      environment: process.env,
    });
    expect(await isDataOnEbsVolume(session, VOLUME, join(folder.path, 'block'))).toBe(wanted);
  });
});
