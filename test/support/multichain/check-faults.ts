import { mkdir, writeFile } from 'node:fs/promises';
import { NodeName, Seq, toInstant } from '#core/names.ts';
import { recordTakeover } from '#vault/records/takeovers.ts';
import { makeNetwork } from '../../fakes/multichain/network.ts';
import type { NodeOptions } from '../../fakes/multichain/node.ts';
import type { Fault } from '../checks/faults.ts';
import { addKeys, type Site } from '../checks/site.ts';
import { startNodeWithAllKeys } from './multichain.ts';

const AUTH = 'auth: { password: { env: RPC_PASSWORD } }';

async function backUpMultiChain(site: Site, acceptLoss = ['chain']) {
  const network = makeNetwork(2);
  const start = async (options: Partial<NodeOptions> = {}) =>
    site.keep(await startNodeWithAllKeys(network, { password: site.password, ...options }));
  const toNode = ({ origin }: { readonly origin: string }) =>
    `{ name: master, protocol: multichain, blockchain: chain-1, acceptLoss: [${acceptLoss.join()}], rpc: '${origin}', ${AUTH} }`;
  const master = await start();
  await site.backUpNodes(toNode(master));
  return { master, start, toNode, extend: (keys: string) => site.setNodes(addKeys(toNode(master), keys)) };
}

/** Stops a node as a backup does. `holder`: its run; null if that has failed to start the node again. */
export async function haltMultiChain(site: Site, holder: string | null): Promise<void> {
  const { master, extend } = await backUpMultiChain(site);
  await extend(`state: { folder: '${site.folder}', stop: 'false', start: 'false', startWithin: 1 second }`);
  await master[Symbol.asyncDispose]();
  const note = { format: 'ledgerhold/halt/1', node: 'master', component: 'state', at: site.now(), holder };
  await mkdir(site.resolve('.ledgerhold/halted'), { recursive: true });
  await writeFile(site.resolve('.ledgerhold/halted/master-state.json'), JSON.stringify(note));
}

/** By the id of the check. */
export const FAULTS: Readonly<Record<string, Fault>> = {
  halted: {
    cause: (site) => haltMultiChain(site, null),
    message: /master DOES NOT RUN/,
    alarm: 'CHECK_FAILED',
  },
  takeover: {
    cause: async (site) => {
      const { origin: to } = await (await backUpMultiChain(site)).start();
      const restore = { node: NodeName.parse('master'), seq: Seq.parse(1), at: toInstant(site.now()) };
      await recordTakeover(site.vault, { ...restore, to, seen: [] });
    },
    message: /may be the old node/,
  },
  'multichain-standby': {
    cause: async (site) => {
      const { start, extend } = await backUpMultiChain(site);
      await extend(`standby: { rpc: '${(await start()).origin}', ${AUTH} }`);
    },
    message: /are both unpaused/,
    alarm: 'CHECK_FAILED',
  },
  'multichain-twin': {
    cause: async (site) => {
      const { start, extend } = await backUpMultiChain(site);
      const { origin } = await start();
      await extend(`replaces: { rpc: '${origin}', ${AUTH} }`);
      return Number(new URL(origin).port);
    },
    message: /another running node both have the private key/,
    alarm: 'CHECK_FAILED',
    endsWithRefusal: true,
  },
  'ledger-copy': {
    cause: (site) => backUpMultiChain(site, []),
    isOnlyLogged: true,
    message: /no peer/,
    alarm: 'CHECK_FAILED',
  },
  'multichain-peers': {
    cause: async (site) => {
      const { master, start } = await backUpMultiChain(site);
      await master[Symbol.asyncDispose]();
      const also = { liststreamitems: () => [{ offchain: true }] };
      (await start({ port: Number(new URL(master.origin).port), also })).answer('subscribe', ['orders']);
    },
    message: /off-chain items/,
  },
  'multichain-mining': {
    cause: async (site) => (await backUpMultiChain(site)).master.answer('pause', 'incoming'),
    message: /accepts no blocks/,
  },
  'multichain-wallet': {
    cause: async (site) => {
      const { master, start } = await backUpMultiChain(site);
      await master[Symbol.asyncDispose]();
      await start({ port: Number(new URL(master.origin).port), isDamaged: true });
    },
    message: /damaged/,
  },
  'multichain-wallet-folder': {
    cause: async (site) => (await backUpMultiChain(site)).extend(`walletFolder: '${site.resolve('missing')}'`),
    message: /missing/,
  },
  'multichain-replica': {
    cause: async (site) =>
      (await backUpMultiChain(site)).extend(`state: { folder: '${site.folder}', stop: 'false', start: 'false' }`),
    message: /is not its data folder, or cannot be checked/,
  },
};
