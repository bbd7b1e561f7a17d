import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { getDatabasePath, getLastOptionValue, readLightningdConfig } from '#protocols/lightning/lightningd-config.ts';

describe('the config of lightningd', () => {
  let home: string;
  beforeEach(() => {
    home = mkdtempSync(join(tmpdir(), 'ledgerhold-config-'));
  });
  afterEach(() => rmSync(home, { recursive: true }));

  const write = (file: string, text: string): void => {
    mkdirSync(dirname(join(home, file)), { recursive: true });
    writeFileSync(join(home, file), text);
  };
  const read = (...args: string[]) => readLightningdConfig({ args, home, cwd: home });

  test('lightningd’s config is read from the general file, then the network’s, then the command line', async () => {
    write('.lightning/config', '# alias=no\n\nnetwork=regtest\nalias=general\r\ninclude more/plugins\nwallet=a\n');
    write('.lightning/more/plugins', 'important-plugin=/p \n');
    write('.lightning/regtest/config', '# own\rwallet=b\ralias=own\n');
    const config = await read('--alias', 'given', '--daemon');
    expect(config).toMatchObject({
      folder: join(home, '.lightning/regtest'),
      file: join(home, '.lightning/regtest/config'),
    });
    expect(
      ['alias', 'wallet', 'important-plugin', 'daemon'].map((name) => getLastOptionValue(config.options, name)),
    ).toEqual(['given', 'b', '/p', '']);
    expect(config.options.find(({ name }) => name === 'important-plugin')?.location).toBe(
      join(home, '.lightning/more/plugins:1'),
    );
  });

  test.each([
    [[], '.lightning/bitcoin'],
    [['--signet'], '.lightning/signet'],
    [['--lightning-dir=node', '--network=testnet4'], 'node/testnet4'],
  ])('with the arguments %j, the Lightning node’s data folder is found at %s', async (args, folder) => {
    expect((await read(...args)).folder).toBe(join(home, folder));
  });

  test.each([
    [[], 'lightningd.sqlite3'],
    [['--wallet=sqlite3://mine.sqlite3:/mnt/backup.sqlite3'], 'mine.sqlite3'],
    [['--wallet=sqlite3:///srv/mine.sqlite3'], '/srv/mine.sqlite3'],
  ])('with the arguments %j, the Lightning node’s database file is found at %s', async (args, file) => {
    const config = await read(...args);
    expect(getDatabasePath(config)).toBe(resolve(config.folder, file));
  });

  test('lightningd’s config comes only from the `--conf` file, if one is given', async () => {
    write('.lightning/config', 'alias=general\n');
    write('etc/lightningd.conf', 'lightning-dir=node\ntestnet\n');
    const config = await read('--conf=etc/lightningd.conf');
    expect(config).toMatchObject({ folder: join(home, 'node/testnet'), file: join(home, 'etc/lightningd.conf') });
    expect(getLastOptionValue(config.options, 'alias')).toBeUndefined();
  });

  test('a file that is too large is refused by its name, and so are too many bytes or files in all', async () => {
    write('.lightning/config', 'include log\n');
    write('.lightning/log', 'a line\n'.repeat(200_000));
    await expect(read()).rejects.toThrow(/\.lightning\/log is larger than the limit of 1 MiB/);

    write('.lightning/log', 'a\n'.repeat(400_000));
    expect((await read()).options).toHaveLength(400_000);
    write('.lightning/config', 'include log\ninclude log\n');
    await expect(read()).rejects.toThrow('exceeds the limit');

    write('.lightning/config', 'include 0\n');
    for (let n = 0; n <= 50; n += 1) write(`.lightning/${n}`, n === 50 ? '' : `include ${n + 1}\n`.repeat(2));
    await expect(read()).rejects.toThrow('in 1000 files');
  });

  test.each([
    ['NETWORK=regtest', 'only in lowercase'],
    ['network = regtest', 'without spaces'],
    ['regtest # for now', 'or a comment'],
    ['network=regtest # for now', 'refuses a value of `network`'],
    ['network="regtest"', 'refuses a value of `network`'],
    ['wallet="postgres://shop@127.0.0.1/shop"', 'refuses a value of `wallet`'],
  ])('the line %s, which lightningd refuses, does not lead to another folder or database', async (line, why) => {
    write('.lightning/config', `alias=shop\n${line}\n`);
    await expect(read()).rejects.toThrow(new RegExp(`config:2 .*${why}`));
  });

  test('as in lightningd, quotes and a comment are part of any other value', async () => {
    write('.lightning/config', 'alias="shop"\nrpc-file=rpc # ours\n');
    expect((await read()).options.map(({ value }) => value)).toEqual(['"shop"', 'rpc # ours']);
  });

  test('lightningd’s config is refused if a named file is missing, or files include each other', async () => {
    await expect(read('--conf=none')).rejects.toMatchObject({
      name: 'LightningdConfigUnreadable',
      message: expect.stringMatching(/ENOENT/),
    });
    write('.lightning/config', 'include config\n');
    await expect(read()).rejects.toThrow('include each other');
  });
});
