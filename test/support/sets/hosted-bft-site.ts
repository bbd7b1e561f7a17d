import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '../cli/cli.ts';
import type { DatabaseHost, HostedServer } from '../postgres/database-host.ts';
import { BFT_DATABASES, type BftDatabase, buildBftSchemas, startBftStandIn } from './bft-stand-in.ts';

/** Creates the stand-in's databases on these servers, and the config of the node `net` in the host's folder. */
export async function createHostedBftSite(
  host: DatabaseHost,
  servers: Readonly<Record<BftDatabase, HostedServer>>,
  toComponent: (database: BftDatabase) => object,
) {
  for (const database of BFT_DATABASES) {
    await servers[database].sql('postgres', `CREATE DATABASE ${database}`);
    await servers[database].sql(database, buildBftSchemas(0)[database]);
  }

  const cwd = host.folder;
  const components = Object.fromEntries(BFT_DATABASES.map((database) => [database, toComponent(database)]));
  const config = {
    network: 'acme',
    vault: { folder: './vault' },
    encryption: 'none',
    signing: { keyFile: './key.pem' },
    nodes: [{ name: 'net', protocol: 'canton', components }],
  };
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
  await generateSigningKeyFile(join(cwd, 'key.pem'));

  const env = { ...host.env, XDG_STATE_HOME: join(cwd, 'state') };
  return {
    run: (...args: string[]) => runCli(args, { cwd, env }),
    sql: (database: BftDatabase, text: string) => servers[database].sql(database, text),
    async order(blocks: number): Promise<void> {
      await using node = await startBftStandIn((database) => servers[database].url(database));
      await node.order(blocks);
    },
  };
}
