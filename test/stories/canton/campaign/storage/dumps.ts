import type { CreateStorage } from './storage.ts';

/** The servers survive, without the databases. */
export const createDumps: CreateStorage = async ({ network, roles }) => ({
  restores: 'backup',
  toComponent: (role) => ({ postgres: { url: network.getServer(role).url(network.getName(role)) } }),
  async lose() {
    for (const role of roles)
      await network.getServer(role).sql('postgres', `DROP DATABASE ${network.getName(role)} WITH (FORCE)`);
  },
  recover: ({ set }, workplace) => workplace.recover(['--set', set]),
});
