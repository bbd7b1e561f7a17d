import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { parseRestartNotes } from '#protocols/canton/orderer/state.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { createTempFolder } from '../chain/geth.ts';
import { type CliOptions, runCli } from '../cli/cli.ts';
import { startTestPostgres } from '../postgres/test-server.ts';
import { BFT_DATABASES, buildBftSchemas, startBftStandIn } from './bft-stand-in.ts';
import { connectPostgres } from './demo-network.ts';

/** A server with the stand-in's databases, and a folder with the config of the node `net`. */
export async function createBftSite({ serial = 0, settings = {} }: { serial?: number; settings?: object } = {}) {
  const server = await startTestPostgres();
  const folder = await createTempFolder();
  const cwd = folder.path;

  const sql = async (database: string, text: string) => {
    const client = await connectPostgres(server.url(database));
    try {
      return await client.query(text);
    } finally {
      await client.end();
    }
  };
  for (const database of BFT_DATABASES) {
    await sql('postgres', `CREATE DATABASE ${database}`);
    await sql(database, buildBftSchemas(serial)[database]);
  }

  const components = BFT_DATABASES.map((name) => [name, { postgres: { url: { env: name.toUpperCase() } } }]);
  const node = { name: 'net', protocol: 'canton', components: Object.fromEntries(components), ...settings };
  const config = {
    network: 'acme',
    vault: { folder: './vault' },
    encryption: 'none',
    signing: { keyFile: './key.pem' },
  };
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify({ ...config, nodes: [node] }));
  await writeFile(join(cwd, 'public-key.pem'), await generateSigningKeyFile(join(cwd, 'key.pem')));

  const urls = Object.fromEntries(BFT_DATABASES.map((name) => [name.toUpperCase(), server.url(name)]));
  const env = { ...process.env, ...urls, XDG_STATE_HOME: join(cwd, 'state') };
  return {
    cwd,
    env,
    sql,
    url: (database: string) => server.url(database),
    start: () => startBftStandIn((database) => server.url(database)),
    run: (args: readonly string[], options: Partial<CliOptions> = {}) => runCli(args, { cwd, env, ...options }),

    /** The blocks in the newest backup. */
    async readBackedUp() {
      const { facts = {} } = (await findNewestManifest(createFolderVault(join(cwd, 'vault')), 'net')) ?? {};
      const notes = {
        'restart.orderer': facts['cantonbft.restart.orderer'],
        'restart.sequencer': facts['sequencer.restart.sequencer'],
      };
      const { orderer, sequencer } = parseRestartNotes(notes);
      return { orderer: orderer?.completedBlock ?? Number.NaN, sequencer: sequencer?.height ?? Number.NaN };
    },

    async [Symbol.asyncDispose]() {
      await server.stop();
      await folder[Symbol.asyncDispose]();
    },
  };
}

export type BftSite = Awaited<ReturnType<typeof createBftSite>>;
