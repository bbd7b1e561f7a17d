import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ThrowawayOptions, ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { createTempFolder } from '../chain/geth.ts';
import { SCHEMA } from '../restore/toy-synchronizer.ts';
import { connectPostgres } from '../sets/demo-network.ts';
import { REPLICATION_SETTINGS, type StandbyServer, startStandby } from './standby.ts';
import { startTestPostgres } from './test-server.ts';

/** Resolves to the first value of the last statement's first row. */
export async function queryValue(url: string, sql: string): Promise<unknown> {
  const client = await connectPostgres(url);
  try {
    const results = [await client.query({ text: sql, rowMode: 'array' })].flat();
    return results.at(-1)?.rows[0]?.[0];
  } finally {
    await client.end();
  }
}

/** A primary with a toy participant and its app, and a folder for a config whose node is `node`. */
export interface StandbySite extends AsyncDisposable {
  readonly primary: ThrowawayPostgres;
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  /** It stops with the site. */
  addStandby(settings?: Readonly<Record<string, string>>): Promise<StandbyServer>;
  /** Writes the config. Each component's `postgres` is the primary, unless it has its own. */
  configure(components: Readonly<Record<string, object>>, node?: object): Promise<void>;
  /** The facts of the newest backup. */
  readFacts(): Promise<Readonly<Record<string, string>>>;
}

/** A plain address, which takes the password from that of `postgres`. */
export const toPlainUrl = ({ port }: { readonly port: number }, database = 'participant'): string =>
  `postgres://postgres@127.0.0.1:${port}/${database}`;

export async function createStandbySite({ settings, ...options }: ThrowawayOptions = {}): Promise<StandbySite> {
  const primary = await startTestPostgres({ ...options, settings: { ...REPLICATION_SETTINGS, ...settings } });
  for (const role of ['app', 'participant'] as const) {
    await queryValue(primary.url('postgres'), `CREATE DATABASE ${role}`);
    await queryValue(primary.url(role), SCHEMA[role]);
  }

  const folder = await createTempFolder();
  const cwd = folder.path;
  await writeFile(join(cwd, 'public-key.pem'), await generateSigningKeyFile(join(cwd, 'key.pem')));

  const standbys: StandbyServer[] = [];
  return {
    primary,
    cwd,
    env: { ...process.env, PASSWORD: primary.password, XDG_STATE_HOME: join(cwd, 'state') },

    async addStandby(more) {
      const standby = await startStandby(primary, `standby_${standbys.length}`, more);
      standbys.push(standby);
      return standby;
    },

    async configure(given, node = {}) {
      const components = Object.entries(given).map(([name, keys]) => {
        const postgres = { url: toPlainUrl(primary, name), password: { env: 'PASSWORD' } };
        return [name, { postgres, ...keys }];
      });
      const nodes = [{ name: 'node', protocol: 'canton', components: Object.fromEntries(components), ...node }];
      const keys = { encryption: 'none', signing: { keyFile: './key.pem' } };
      const config = { network: 'acme', vault: { folder: './vault' }, ...keys, nodes };
      await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
    },

    readFacts: async () => (await findNewestManifest(createFolderVault(join(cwd, 'vault')), 'node'))?.facts ?? {},

    async [Symbol.asyncDispose]() {
      for (const server of [...standbys, primary]) await server.stop();
      await folder[Symbol.asyncDispose]();
    },
  };
}
