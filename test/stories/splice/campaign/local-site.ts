import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { SetBackupJson } from '#features/backup/sets/json.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '#test/support/cli/cli.ts';
import type { Component } from '#test/support/emulators/toy-canton.ts';
import { createDatabaseHost, type HostedServer } from '#test/support/postgres/database-host.ts';
import { recover } from '#test/support/restore/recover.ts';
import { formatNodeScript, installPrograms } from '../../canton/campaign/by-hand.ts';
import { KUBECTL } from '../../canton/campaign/storage/volumes.ts';
import { ADMIN_USER, AUDIENCE, SCAN_URL, VALIDATOR_URL } from './config.ts';
import type { Programs } from './daemon.ts';
import { NODE } from './deployment.ts';
import type { Recovered } from './restore.ts';
import { onboardUsers, onboardValidator, type Site } from './site.ts';
import type { SuperValidator } from './super-validator.ts';

export type Kind = 'dumps' | 'pgbackrest' | 'volumes';

/** A validator whose two PostgreSQL servers and vault are on this machine. */
export interface LocalSite extends Site {
  /** The following backups are of this kind, and go into a new vault. */
  use(kind: Kind): Promise<void>;
  /** The validator's processes must have ended. */
  loseData(): Promise<void>;
  /** Runs `restore run` without a choice of backup or time, and does only what it asks for. */
  recover(): Promise<Recovered>;
}

const COMPONENTS = { 'validator-app': 'app', participant: 'participant' } as const;

export async function openLocalSite(
  witness: SuperValidator,
  programs: Programs,
  stack: AsyncDisposableStack,
): Promise<LocalSite> {
  const host = stack.use(await createDatabaseHost());
  const addServer = async (name: Component): Promise<HostedServer> => {
    const server = await host.addServer(name, { archives: true });
    await server.sql('postgres', `CREATE DATABASE ${name}`);
    return server;
  };
  const servers = { participant: await addServer('participant'), app: await addServer('app') };
  const locate = (name: Component) => ({ name, ...servers[name].login });
  const databases = { participant: locate('participant'), app: locate('app') };
  const validator = await onboardValidator(programs, host.folder, databases, stack);

  const variables = { ...host.env, CLUSTER: host.folder, XDG_STATE_HOME: join(host.folder, 'state') };
  const env = await installPrograms(host.folder, variables, { kubectl: formatNodeScript(KUBECTL) });
  const noPod = join(host.folder, 'no-pod');
  let kind: Kind = 'dumps';
  const run = (args: readonly string[]) => runCli(args, { cwd: join(host.folder, kind), env });

  function toSource(name: Component): object {
    if (kind === 'pgbackrest') return host.toPgBackRestSource(servers[name], name);
    return {
      url: servers[name].url(name),
      ...(kind === 'volumes' && { volume: { namespace: 'splice', claim: name } }),
    };
  }

  return {
    validator,
    witness,
    connect: (name) => servers[name].connect(name),
    ...(await onboardUsers()),
    use(next) {
      kind = next;
      return writeConfig(join(host.folder, kind), toSource);
    },
    async backUp(...options) {
      const startedAt = performance.now();
      const { exit, stdout, stderr } = await run(['backup', ...options, '--json']);
      if (exit !== 0) throw new Error(`the backup has failed:\n${stdout}${stderr}`);

      const { set, verdict, warnings } = SetBackupJson.parse(JSON.parse(stdout));
      const ofBackup = warnings.filter((warning) => !warning.includes(' is on the node’s own host:'));
      return { set, verdict, warnings: ofBackup, seconds: Math.round((performance.now() - startedAt) / 1000) };
    },
    async loseData() {
      for (const server of Object.values(servers)) {
        if (kind === 'dumps') await server.sql('postgres', `DROP DATABASE ${server.name} WITH (FORCE)`);
        if (kind === 'pgbackrest') await host.shell(`pgbackrest --stanza=${server.name} check`);
        if (kind === 'dumps') continue;

        await server.crash();
        await host.shell(`find ${server.data} -mindepth 1 -delete`);
      }
    },
    async recover() {
      const { asked, wallets, notices } = await recover(run, ['--identity', 'identity.txt', '--stay', '1 second'], {
        [`stop-${NODE}`]: () => {},
        [`release-${NODE}-1`]: () => writeFile(noPod, ''),
        async [`postgres-${NODE}`]() {
          await rm(noPod);
          for (const server of Object.values(servers)) await server.start();
        },
        // No DAR or key is ever added.
        [`additions-${NODE}`]: () => {},
        [`start-${NODE}`]: () => validator.start(),
      });
      return { steps: asked, facts: [], wallets, notices, mayPayTwice: false };
    },
  };
}

async function writeConfig(folder: string, toSource: (name: Component) => object): Promise<void> {
  await mkdir(folder);
  const { identity, recipient } = await generateAgeIdentity();
  await writeFile(join(folder, 'identity.txt'), identity, { mode: 0o600 });
  await generateSigningKeyFile(join(folder, 'signing-key.pem'));

  const components = Object.entries(COMPONENTS).map(([component, name]) => [component, { postgres: toSource(name) }]);
  const node = {
    name: NODE,
    protocol: 'splice',
    identities: { url: VALIDATOR_URL, auth: { unsafe: { user: ADMIN_USER, audience: AUDIENCE } } },
    scan: SCAN_URL,
    components: Object.fromEntries(components),
  };
  const keys = { encryption: { recipients: [recipient] }, signing: { keyFile: './signing-key.pem' } };
  const config = { network: 'acme', vault: { folder: './vault' }, ...keys, nodes: [node] };
  await writeFile(join(folder, 'ledgerhold.yaml'), JSON.stringify(config));
}
