import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { startThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { createTempFolder } from '#test/support/chain/geth.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { REPLICATION_SETTINGS, startStandby } from '#test/support/postgres/standby.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { recover } from '#test/support/restore/recover.ts';
import { formatToyNodeCommands } from '#test/support/restore/toy-node.ts';
import { SCHEMA } from '#test/support/restore/toy-synchronizer.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

const EVENT = `UPDATE lapi_parameters SET ledger_end = 5;
  UPDATE lapi_ledger_end_synchronizer_index SET record_time = extract(epoch FROM now()) * 1e6`;

async function execute(url: string, sql: string): Promise<void> {
  const client = await connectPostgres(url);
  try {
    await client.query(sql);
  } finally {
    await client.end();
  }
}

describeWithPostgres('a failover of a participant and its app', () => {
  test('is not observed if the app reads nothing afterwards', async () => {
    await using stack = new AsyncDisposableStack();
    const { path: cwd } = stack.use(await createTempFolder());
    const primary = stack.adopt(await startThrowawayPostgres({ settings: REPLICATION_SETTINGS }), (each) =>
      each.stop(),
    );
    for (const role of ['app', 'participant'] as const) {
      await execute(primary.url('postgres'), `CREATE DATABASE ${role}`);
      await execute(primary.url(role), SCHEMA[role]);
    }
    const standby = stack.adopt(await startStandby(primary, 'second'), (each) => each.stop());

    const env = {
      ...process.env,
      XDG_STATE_HOME: cwd,
      OLD_app: primary.url('app'),
      OLD_participant: primary.url('participant'),
      NEW_app: standby.url('app'),
      NEW_participant: standby.url('participant'),
    };
    const commands = formatToyNodeCommands(standby.url('participant'), EVENT, join(primary.tools, 'psql'));
    const configure = (toComponent: (role: string) => object) => {
      const components = { app: toComponent('app'), participant: toComponent('participant') };
      const nodes = [{ name: 'bank', protocol: 'canton', components, deployment: { commands } }];
      const usual = {
        network: 'acme',
        vault: { folder: 'vault' },
        encryption: 'none',
        signing: { keyFile: 'key.pem' },
      };
      return writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify({ ...usual, nodes }));
    };
    await generateSigningKeyFile(join(cwd, 'key.pem'));
    await configure((role) => ({
      postgres: { url: { env: `OLD_${role}` } },
      replication: { standby: { url: { env: `NEW_${role}` } } },
    }));

    let aheadMs = 0;
    const onStderr = (text: string) => {
      if (text.includes('is still at offset')) aheadMs += 60_000;
    };
    const run = (args: string[]) => runCli(args, { cwd, env, onStderr, now: () => new Date(Date.now() + aheadMs) });
    expect(await run(['backup'])).toMatchObject({ exit: 0 });
    const plan = async () => (await run(['restore', 'failover', '--out', 'plan.json', '--json'])).json()['file'];
    await pollUntilDefined(async () => (await plan()) ?? undefined, 'a plan');

    const result = await recover(run, ['plan.json', '--stay', '1s'], {
      endpoints: () => {},
      'additions-bank': () => {},
      sources: () => configure((role) => ({ postgres: { url: { env: `NEW_${role}` } } })),
    });
    expect(result.notices).toMatchObject([{ code: 'DUPLICATE_PAYMENTS' }, { code: 'APP_NOT_READING', offset: '1' }]);
    expect(result.unchecked.map(({ id }) => id)).toContain('reads-bank/app');
  });
});
