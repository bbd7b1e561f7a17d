import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type NetworkPlan, NODE_ROLES, type Role } from './canton-config.ts';
import { createDatabase, type DatabaseServer, dumpDatabase, loadDatabase } from './database-server.ts';
import { type Network, openNetwork } from './network.ts';

/** The `bin/canton` of Canton 3.5 or later. */
export const CANTON = process.env['LEDGERHOLD_CANTON'];

/** A folder that keeps the dumps of a new network, from which later networks start sooner. Empty it for another Canton. */
export const SAVED_NETWORKS = process.env['LEDGERHOLD_CANTON_NETWORKS'];

/** Creates the databases, and starts a network whose participants are connected. `folder` must not exist. */
export async function foundNetwork<Server extends DatabaseServer>(
  plan: NetworkPlan,
  folder: string,
  getServer: (role: Role) => Server,
): Promise<Network<Server>> {
  await mkdir(folder);
  await using stack = new AsyncDisposableStack();
  const network = stack.use(openNetwork(plan, { program: plan.founder ?? CANTON ?? '', folder, getServer }));
  for (const role of network.roles) await createDatabase(getServer(role), network.getName(role));

  const saved = plan.founder === undefined && SAVED_NETWORKS && join(SAVED_NETWORKS, plan.ordererDatabase);
  if (saved && existsSync(saved)) {
    for (const role of network.roles) await loadDatabase(getServer(role), network.getName(role), join(saved, role));
  } else {
    await network.start(NODE_ROLES);
    await network.bootstrap();
    if (saved) await saveNetwork(network, saved);
  }

  await network.start(NODE_ROLES);
  await network.connect();
  await network.addUsers();
  await network.ping();
  stack.move();
  return network;
}

/** Stops the nodes, so that the dumps are of one moment. */
async function saveNetwork(network: Network, folder: string): Promise<void> {
  await network.stop();

  await mkdir(dirname(folder), { recursive: true });
  const partial = await mkdtemp(`${folder}-`);
  for (const role of network.roles)
    await dumpDatabase(network.getServer(role), network.getName(role), join(partial, role));
  await rename(partial, folder);
}
