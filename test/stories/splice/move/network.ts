import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { startThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';
import { startConsole } from '../../canton/campaign/console.ts';
import { createCommands, type Network, SCRIPT } from '../../canton/move/network.ts';
import { ADMIN_USER, type AppSettings, formatConsole } from '../campaign/config.ts';
import type { Programs } from '../campaign/daemon.ts';
import { Validator } from '../campaign/validator.ts';
import { createToken } from '../campaign/wallet-api.ts';

/** `bank` and `heir` are the validator's participants, which have the same ports. `shop` is the super validator's. */
export interface SpliceNetwork extends Network {
  /** Does not start it. The app's database has the participant's address with the suffix `_app`. */
  createValidator(node: 'bank' | 'heir', settings: AppSettings): Validator;
}

/** Adds a console, and a PostgreSQL server for the validator, to the super validator that runs in `svFolder`. */
export async function openNetwork(programs: Programs, folder: string, svFolder: string): Promise<SpliceNetwork> {
  await using stack = new AsyncDisposableStack();
  const server = stack.adopt(await startThrowawayPostgres(), (each) => each.stop());
  const client = await connectPostgres(server.url('postgres'));
  for (const name of ['bank', 'bank_app', 'heir', 'heir_app']) await client.query(`CREATE DATABASE ${name}`);
  await client.end();

  const token = await createToken(ADMIN_USER);
  const remoteConfig = join(folder, 'remote.conf');
  await writeFile(remoteConfig, formatConsole(token));

  const { sv } = JSON.parse(await readFile(join(svFolder, 'sv-canton/node.conf'), 'utf8')).canton.participants;
  const { canton } = JSON.parse(formatConsole(token));
  const { participant } = canton['remote-participants'];
  const { address, port } = sv['ledger-api'];
  const shop = { 'admin-api': sv['admin-api'], 'ledger-api': { address, port }, token };
  canton['remote-participants'] = { bank: participant, heir: participant, shop };
  const allConfig = join(folder, 'all.conf');
  await writeFile(allConfig, JSON.stringify({ canton }));
  const { ask } = stack.adopt(startConsole(programs.canton, allConfig, folder, SCRIPT), (each) => each.kill());

  const { user, password, portNumber, databaseName } = sv.storage.config.properties;
  const shopUrl = `postgres://${user}:${password}@127.0.0.1:${portNumber}/${databaseName}`;
  const locate = (name: string) => ({ name, port: server.port, user: 'postgres', password: server.password });
  const running = stack.move();
  return {
    ...createCommands(ask, programs.canton, remoteConfig),
    getUrl: (node) => (node === 'shop' ? shopUrl : server.url(node)),
    createValidator(node, settings) {
      const databases = { participant: locate(node), app: locate(`${node}_app`) };
      return running.use(new Validator(programs, join(folder, node), databases, settings));
    },
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}
