import { randomUUID } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { renderDemoConfig, SECRET_VARIABLE } from '#cli/demo/network/config.ts';
import { Instant } from '#core/names.ts';
import { buildRestorePlan, type RestorePlan } from '#core/restore/plan.ts';
import type { Vault } from '#core/vault.ts';
import type { ApplyOptions } from '#features/restore/kinds/dump/load/restore.ts';
import { formatServerAddress } from '#features/restore/shared/server-address.ts';
import { createAgeDecryption, createAgeEncryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { splice } from '#protocols/canton/splice/splice.ts';
import { getProtocol } from '#protocols/registry.ts';
import { loadCheckedSet } from '#vault/verify/verified-set.ts';
import { connectPostgres, type DemoNetwork, startPostgresDemoNetwork } from '../sets/demo-network.ts';
import { runBackupInProcess } from '../sets/splice-backups.ts';
import { generateKeys, type Keys } from '../sets/toy-sets.ts';

/** One backup of a toy validator in a folder vault, and databases to restore it over. */
export interface RestoreFixture {
  readonly folder: string;
  readonly network: DemoNetwork;
  readonly vault: Vault;
  readonly keys: Keys;
  readonly identity: string;
  /** Takes another backup. */
  backup(slot: string): Promise<void>;
  /**
   * Creates the empty databases `NAME_app` and `NAME_participant`, and a plan that restores the first backup over them.
   */
  target(name: string): Promise<{ plan: RestorePlan; options: ApplyOptions }>;
  /** Lists the server's databases whose names start with `prefix`. */
  databases(prefix: string): Promise<string[]>;
  stop(): Promise<void>;
}

export async function startRestoreFixture(): Promise<RestoreFixture> {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
  const network = await startPostgresDemoNetwork();
  const vault = createFolderVault(join(folder, 'vault'));
  const keys = generateKeys();
  const { identity, recipient } = await generateAgeIdentity();
  await writeFile(join(folder, 'public-key.pem'), keys.publicKey);
  await writeFile(join(folder, 'identity.txt'), identity);
  const env = {
    [SECRET_VARIABLE]: network.client.clientSecret,
    LEDGERHOLD_DEMO_APP_URL: network.appUrl,
    LEDGERHOLD_DEMO_PARTICIPANT_URL: network.participantUrl,
  };
  const fixture = {
    yaml: renderDemoConfig(network, recipient),
    env,
    vault,
    keys,
    encryption: createAgeEncryption([recipient]),
  };
  const backup = async (slot: string) => void (await runBackupInProcess(fixture, slot));
  await backup('first');
  const admin = await connectPostgres(network.server.url('postgres'));
  return {
    folder,
    network,
    vault,
    keys,
    identity,
    backup,
    target: async (name) => {
      for (const database of ['app', 'participant']) await admin.query(`CREATE DATABASE ${name}_${database}`);
      const source = (component: string): PostgresSource => ({
        url: network.server.url(component === 'participant' ? `${name}_participant` : `${name}_app`),
      });
      const verifyOptions = { vault, publicKeys: [keys.publicKey], lookupProtocol: getProtocol };
      const { manifest, proof } = await loadCheckedSet('validator-1', 1, verifyOptions);
      const target = (component: string) => ({
        server: formatServerAddress(source(component)),
        database: `${name}_${component === 'participant' ? 'participant' : 'app'}`,
      });
      const plan = buildRestorePlan({
        id: randomUUID(),
        createdAt: Instant.parse(new Date().toISOString()),
        vault: vault.url,
        manifest,
        accepted: [],
        protocol: splice,
        artifacts: Object.fromEntries(proof.artifacts.map(({ component, artifact }) => [component, artifact])),
        targets: {
          identities: { how: 'for re-onboarding' },
          'validator-app': target('validator-app'),
          participant: target('participant'),
        },
        digest: sha256,
      });
      const options: ApplyOptions = {
        ...verifyOptions,
        environment: process.env,
        decrypt: createAgeDecryption(identity),
        source,
        clock: { now: () => new Date() },
        fencedBy: 'a test',
      };
      return { plan, options };
    },
    databases: async (prefix) => {
      const { rows } = await admin.query<{ datname: string }>(
        'SELECT datname FROM pg_database WHERE starts_with(datname, $1) ORDER BY datname',
        [prefix],
      );
      return rows.map(({ datname }) => datname);
    },
    stop: async () => {
      await admin.end();
      await network.stop();
      await rm(folder, { recursive: true });
    },
  };
}
