import { join } from 'node:path';
import { createDatabaseHost, type HostedServer } from '#test/support/postgres/database-host.ts';
import type { SeededRandom } from '#test/support/seeded-random.ts';
import { type Activity, createSeriesRandom } from '../../campaign/moments.ts';
import type { NetworkPlan, Role } from './canton-config.ts';
import { foundNetwork } from './founding.ts';
import { sendRequests } from './load.ts';
import type { Network } from './network.ts';
import type { Heights } from './orderer-rows.ts';
import { playRandomRound } from './rounds.ts';
import { createSite, type LocalSite, type RunLedgerhold, type Site } from './site.ts';
import type { CreateStorage } from './storage/storage.ts';

export interface Layout extends NetworkPlan {
  /** Each list of roles has a server of its own. The other databases share one. */
  readonly apart?: readonly (readonly Role[])[];
  /** Whether the servers archive their logs with pgBackRest. */
  readonly archives?: boolean;
}

export interface SiteOptions {
  /** Default: all. */
  readonly roles?: readonly Role[] | undefined;
  /** Takes the backups. Default: this checkout. */
  readonly backupProgram?: RunLedgerhold;
}

/** A running network, and its servers. */
export interface Stage extends AsyncDisposable {
  readonly network: Network;
  readonly folder: string;
  readonly random: SeededRandom;
  readonly load: Activity;
  /** Each site has a vault of its own. */
  openSite(createStorage: CreateStorage, options?: SiteOptions): Promise<LocalSite>;
  /** Takes a backup under load, loses the site, and requires that it comes back. */
  playRound(site: Site): Promise<Heights | undefined>;
}

export async function createStage(layout: Layout): Promise<Stage> {
  await using stack = new AsyncDisposableStack();
  const host = stack.use(await createDatabaseHost());
  const { apart = [], archives = false } = layout;

  const main = await host.addServer('main', { archives });
  const servers = new Map<Role, HostedServer>();
  for (const roles of apart) {
    const server = await host.addServer(roles.join('-'), { archives });
    for (const role of roles) servers.set(role, server);
  }

  const getServer = (role: Role): HostedServer => servers.get(role) ?? main;
  const folder = join(host.folder, 'canton');
  const network = stack.use(await foundNetwork(layout, folder, getServer));

  const random = createSeriesRandom(layout.name);
  const load = () => sendRequests(network, random);
  const owned = stack.move();
  let sites = 0;

  return {
    network,
    folder,
    random,
    load,
    async openSite(createStorage, { roles = network.roles, backupProgram } = {}) {
      const setting = { host, network, roles, random };
      sites += 1;
      return createSite(setting, await createStorage(setting), join(host.folder, `site-${sites}`), backupProgram);
    },
    playRound: (site) => playRandomRound(site, random),
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}
