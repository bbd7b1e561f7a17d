import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { startThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { createTempFolder } from '../../support/chain/geth.ts';
import { runCli } from '../../support/cli/cli.ts';
import { startDebianServer } from '../../support/postgres/debian-server.ts';
import { hasBackrest } from '../../support/postgres/pgbackrest.ts';
import { recover } from '../../support/restore/recover.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';
import { openRealDriver } from './real-driver.ts';

const program = process.env['LEDGERHOLD_CANTON'];

/** Three JVMs start. */
const TIME_LIMIT_MS = 40 * 60_000;

const toCreate = (name: string): string => `CREATE DATABASE ${name} TEMPLATE template0 ENCODING 'UTF8';`;

/** The site has the synchronizer and the participant `shop`. `bank` is another organisation's, and is never restarted. */
async function loseSite(): Promise<void> {
  await using sync = await startDebianServer('sync');
  await using shop = await startDebianServer('shop');
  await using folder = await createTempFolder();
  const cwd = folder.path;
  const outside = await startThrowawayPostgres();
  await using _server = { [Symbol.asyncDispose]: () => outside.stop() };
  const admin = await connectPostgres(outside.url('postgres'));
  await admin.query(toCreate('bank'));
  await admin.end();
  sync.sql(toCreate('sequencer') + toCreate('mediator'));
  shop.sql(toCreate('shop'));
  const ports = { sequencer: sync.port, mediator: sync.port, shop: shop.port };
  const canton = await openRealDriver(program ?? '', outside, cwd, ports);
  await using _nodes = { [Symbol.asyncDispose]: () => canton.stop() };

  const components = {
    participant: shop.toComponent('shop'),
    mediator: sync.toComponent('mediator'),
    sequencer: sync.toComponent('sequencer'),
  };
  const config = {
    network: 'acme',
    vault: { folder: './vault' },
    encryption: 'none',
    signing: { keyFile: './signing-key.pem' },
    nodes: [{ name: 'site', protocol: 'canton', components }],
  };
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
  await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
  const run = (args: string[]) => runCli(args, { cwd, env: { ...process.env, XDG_STATE_HOME: join(cwd, 'state') } });
  const readSequencer = () => BigInt(sync.sql('\\c sequencer\nSELECT max(latest_event_ts) FROM seq_block_height'));
  const readShop = () => BigInt(shop.sql('\\c shop\nSELECT max(ts) FROM common_sequenced_events'));

  await canton.found();
  await canton.ping();
  for (const server of [shop, sync]) server.backrest('--start-fast --type=full backup');
  expect(await run(['backup'])).toMatchObject({ exit: 0 });
  shop.sql(`ALTER SYSTEM SET archive_command = 'false'; SELECT pg_reload_conf()`);
  await canton.ping();
  await canton.ping();

  await canton.killOthers();
  const before = { sequencer: readSequencer(), shop: readShop() };
  sync.backrest('check');
  for (const server of [shop, sync]) server.crash();

  let started: Promise<void> | undefined;
  const start = () => {
    started ??= canton.startOthers().then(() => canton.ping());
    return started;
  };
  const { asked } = await recover(run, [], {
    'outside-members': () => {
      expect(readSequencer()).toBeGreaterThanOrEqual(before.sequencer);
      expect(readShop()).toBeLessThan(before.shop);
    },
    'offline-site': () => {},
    'start-site': start,
    'additions-site': start,
    'connect-site': start,
  });
  expect(asked).toContain('outside-members');
  await canton.ping();
  expect(readShop()).toBeGreaterThan(before.shop);
}

(program === undefined || !hasBackrest ? test.skip : test)(
  'a site with a lagging participant is lost, and an outside participant goes on (needs LEDGERHOLD_CANTON and pgBackRest)',
  loseSite,
  TIME_LIMIT_MS,
);
