import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Component } from '#test/support/emulators/toy-canton.ts';
import { createDatabaseHost, type HostedServer } from '#test/support/postgres/database-host.ts';
import { formatNodeScript, installPrograms } from '../../canton/campaign/by-hand.ts';
import { KUBECTL } from '../../canton/campaign/storage/volumes.ts';
import { VALIDATOR_URL } from './config.ts';
import type { Programs } from './daemon.ts';
import { NODE } from './deployment.ts';
import type { Recovered } from './restore.ts';
import { onboardUsers, onboardValidator, type Site } from './site.ts';
import type { SuperValidator } from './super-validator.ts';
import { createWorkplace, type Workplace } from './workplace.ts';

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

  const variables = { ...host.env, CLUSTER: host.folder };
  const env = await installPrograms(host.folder, variables, { kubectl: formatNodeScript(KUBECTL) });
  const noPod = join(host.folder, 'no-pod');
  let kind: Kind;
  let workplace: Workplace;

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
    async use(next) {
      kind = next;
      const components = {
        'validator-app': { postgres: toSource('app') },
        participant: { postgres: toSource('participant') },
      };
      workplace = await createWorkplace(
        join(host.folder, kind),
        { protocol: 'splice', url: VALIDATOR_URL, components },
        env,
      );
    },
    backUp: (...options) => workplace.backUp(...options),
    async loseData() {
      for (const server of Object.values(servers)) {
        if (kind === 'dumps') await server.sql('postgres', `DROP DATABASE ${server.name} WITH (FORCE)`);
        if (kind === 'pgbackrest') await host.shell(`pgbackrest --stanza=${server.name} check`);
        if (kind === 'dumps') continue;

        await server.crash();
        await host.shell(`find ${server.data} -mindepth 1 -delete`);
      }
    },
    recover: () =>
      workplace.recover({
        [`release-${NODE}-1`]: () => writeFile(noPod, ''),
        async [`postgres-${NODE}`]() {
          await rm(noPod);
          for (const server of Object.values(servers)) await server.start();
        },
        [`start-${NODE}`]: () => validator.start(),
      }),
  };
}
