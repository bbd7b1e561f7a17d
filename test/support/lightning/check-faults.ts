import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { writeSettings } from '#ledgers/lightning/replication/plugin/settings.ts';
import { Spool } from '#ledgers/lightning/replication/plugin/spool.ts';
import { deriveNodeId } from '#protocols/lightning/secret.ts';
import type { Fault } from '../checks/faults.ts';
import type { Site } from '../checks/site.ts';
import { serveTcp } from '../loopback.ts';
import { startLightningRpc } from './lightning-rpc.ts';

async function backUpLightning(site: Site) {
  const secret = randomBytes(32);
  const plugin = '/usr/bin/ledgerhold-lightning-plugin';
  const node = site.keep(
    await startLightningRpc({
      getinfo: { result: { id: deriveNodeId(secret), version: 'v26.06.6' } },
      getemergencyrecoverdata: { result: { filedata: randomBytes(70).toString('hex'), backed_up_channel_ids: ['a'] } },
      staticbackup: { result: { scb: ['0a'] } },
      listpeerchannels: { result: { channels: [] } },
      plugin: { result: { plugins: [{ name: plugin }] } },
      listconfigs: { result: { configs: { 'important-plugin': { values_str: [plugin] } } } },
    }),
  );
  await writeFile(join(node.folder, 'hsm_secret'), secret);
  await site.backUpNodes(`{ name: shop, protocol: lightning, folder: '${node.folder}' }`);
  return node;
}

/** By the id of the check. */
export const FAULTS: Readonly<Record<string, Fault>> = {
  'lightning-secret': {
    cause: async (site) => writeFile(join((await backUpLightning(site)).folder, 'hsm_secret'), randomBytes(32)),
    message: /is not the secret of the running node/,
    alarm: 'CHECK_FAILED',
  },
  'lightning-database': {
    cause: async (site) => {
      (await backUpLightning(site)).answers['listconfigs'] = {
        result: { configs: { plugin: { values_str: ['ledgerhold-lightning-plugin'] } } },
      };
    },
    message: /would continue without its replica/,
  },
  'lightning-channels': {
    cause: async (site) => {
      const { answers } = await backUpLightning(site);
      const id = 'c1'.repeat(32);
      answers['listpeerchannels'] = { result: { channels: [{ peer_id: 'peer', channel_id: id }] } };
      answers['staticbackup'] = { result: { scb: ['0'.repeat(16) + id] } };
    },
    message: /lacks 1 opened or spliced channel/,
  },
  'lightning-spool': {
    cause: async (site) => {
      const spool = join((await backUpLightning(site)).folder, 'ledgerhold-spool/shop');
      Spool.open(spool).add({ version: 7, statements: ['any'] }, 1000);
    },
    message: /running without its replica/,
    alarm: 'REPLICA_FAILING',
  },
  'lightning-replica': {
    cause: async (site) => {
      const { port } = site.keep(await serveTcp((socket) => socket.destroy()));
      const replica = { host: '127.0.0.1', port, pin: computePublicKeyPin(generatePrivateKey()) };
      const { folder } = await backUpLightning(site);
      await writeSettings(folder, { node: 'shop', key: generatePrivateKey(), lease: 1, replica });
    },
    message: /shop waits for it/,
    // A second fault: this replica is on the node's machine, and no backup has seen it elsewhere.
    follows: ['ledger-copy'],
    alarm: 'REPLICA_FAILING',
  },
};
