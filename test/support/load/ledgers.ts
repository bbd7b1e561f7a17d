import { randomBytes } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { startOAuthServer } from '../../../src/cli/demo/network/oauth-server.ts';
import { deriveNodeId } from '../../../src/protocols/lightning/secret.ts';
import { addUser, startLedgerApi } from '../../fakes/canton/ledger-api.ts';
import { startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';
import { makeNetwork } from '../../fakes/multichain/network.ts';
import { TESSERA_SCHEMA } from '../chain/private-payloads.ts';
import { buildToyChain } from '../chain/toy-chain.ts';
import { startLightningRpc } from '../lightning-rpc.ts';
import { serve } from '../loopback.ts';
import { password, startNodeWithAllKeys } from '../multichain.ts';
import { startTestPostgres } from '../postgres/test-server.ts';
import { fillCantonNode, RECORDED_AT, runSql } from '../sets/canton-databases.ts';
import type { CantonRole } from '../sets/canton-facts.ts';
import { connectPostgres } from '../sets/demo-network.ts';
import { buildIdentitiesDump } from '../sets/identities.ts';
import { buildSvIdentities } from '../sets/sv-identities.ts';
import type { Traffic } from './counting-proxy.ts';

export const SECRETS = { CLIENT_SECRET: randomBytes(16).toString('hex'), PASSWORD: password };

export interface Site {
  readonly cwd: string;
  readonly traffic: Traffic;
  readonly now: () => Date;
  /** Registers what ends with the test. */
  readonly onEnd: (stop: () => unknown) => void;
  /** Registers how a node follows the clock. */
  readonly onTime: (advance: (to: Date) => unknown) => void;
}

/** Starts a node behind the counting proxies, and resolves to its entry in the config. */
export type StartLedger = (site: Site) => Promise<object>;

function keep<T extends AsyncDisposable>({ onEnd }: Site, resource: T): T {
  onEnd(() => resource[Symbol.asyncDispose]());
  return resource;
}

/** The address has a password, so it goes into a file. */
async function watchDatabase({ cwd, traffic }: Site, url: string): Promise<object> {
  const file = join(cwd, `${new URL(url).pathname}.url`);
  await writeFile(file, await traffic.watch(url, 'postgres'), { mode: 0o600 });
  return { url: { file } };
}

/** Its tokens last an hour. */
async function startLogin({ traffic, now, onEnd }: Site): Promise<object> {
  const server = await startOAuthServer({
    clientId: 'backup',
    clientSecret: SECRETS.CLIENT_SECRET,
    audience: 'node',
    now,
  });
  onEnd(server.stop);
  return {
    tokenUrl: await traffic.watch(server.tokenUrl, 'tokens'),
    clientId: 'backup',
    clientSecret: { env: 'CLIENT_SECRET' },
  };
}

/** Databases with the recorded positions of a real network, which move with the clock. */
async function startDatabases(site: Site, roles: readonly CantonRole[]) {
  const server = await startTestPostgres();
  site.onEnd(() => server.stop());
  const components: Record<string, object> = {};
  let identity = '';

  for (const role of roles) {
    runSql(server, 'postgres', `CREATE DATABASE ${role}`);
    fillCantonNode(server, role, role);
    components[role] = { postgres: await watchDatabase(site, server.url(role)) };

    const client = await connectPostgres(server.url(role));
    site.onEnd(() => client.end());
    const { rows } = await client.query(`SELECT 'PAR::' || identifier || '::' || namespace AS id FROM common_node_id`);
    if (role === 'participant') identity = rows[0].id;
    let at = RECORDED_AT;
    site.onTime(async (to) => {
      const shift = (to.getTime() - at.getTime()) * 1000;
      at = to;
      await client.query(`UPDATE common_sequenced_events SET ts = ts + ${shift};
        UPDATE seq_block_height SET latest_event_ts = latest_event_ts + ${shift};
        UPDATE sequencer_watermarks SET watermark_ts = watermark_ts + ${shift}`);
    });
  }
  return { server, components, identity };
}

export const startCanton: StartLedger = async (site) => ({
  protocol: 'canton',
  every: '1 hour',
  components: (await startDatabases(site, ['participant'])).components,
});

async function startSplice(site: Site, roles: readonly CantonRole[], buildAnswer: (id: string) => object) {
  const { server, components, identity } = await startDatabases(site, roles);
  runSql(server, 'postgres', 'CREATE DATABASE app');
  runSql(
    server,
    'app',
    `CREATE TABLE store_last_ingested_offsets (store_id int, migration_id bigint, last_ingested_offset text);
    INSERT INTO store_last_ingested_offsets VALUES (1, 0, '000000000000000001')`,
  );
  const role = roles.includes('sequencer') ? 'app' : 'validator-app';
  const app = { role, postgres: await watchDatabase(site, server.url('app')) };

  const answer = JSON.stringify({ version: '0.6.7', ...buildAnswer(identity) });
  const api = keep(site, await serve((_, response) => response.end(answer)));
  const identities = { url: await site.traffic.watch(`${api.origin}/api`, 'http'), auth: await startLogin(site) };
  return { every: '1 hour', identities, components: { 'validator-app': app, ...components } };
}

export const startValidator: StartLedger = async (site) => ({
  protocol: 'splice',
  ...(await startSplice(site, ['participant'], (id) => ({ ...buildIdentitiesDump(), id }))),
});

export const startSuperValidator: StartLedger = async (site) => ({
  protocol: 'splice-sv',
  ...(await startSplice(site, ['participant', 'mediator', 'sequencer'], buildSvIdentities)),
});

export const startUsers: StartLedger = async (site) => {
  const api = keep(site, await startLedgerApi());
  for (let n = 0; n < 10; n += 1) addUser(api.state, `user-${n}`);
  return {
    protocol: 'canton-users',
    ledgerApi: await site.traffic.watch(api.origin, 'http'),
    auth: await startLogin(site),
  };
};

/** A block every minute, on one node that is the monitor and the only validator. */
export const startChain = async (site: Site, dialect: 'geth' | 'quorum' = 'geth'): Promise<object> => {
  const start = site.now().getTime();
  const timestamps = Array.from({ length: 800 }, (_, n) => ({ timestamp: BigInt(start / 1000 + (n - 10) * 60) }));
  const node = keep(
    site,
    await startFakeEthereumNode({ blocks: (await buildToyChain(timestamps)).blocks, head: 10, dialect }),
  );
  site.onTime((to) => node.setHead(10 + Math.floor((to.getTime() - start) / 60_000)));

  const rpc = await site.traffic.watch(node.url, 'http');
  return {
    protocol: 'ethereum',
    client: dialect,
    enabled: true,
    monitor: { rpc },
    validators: [{ name: 'bank-a', rpc }],
  };
};

export const startChainWithTessera: StartLedger = async (site) => {
  const server = await startTestPostgres();
  site.onEnd(() => server.stop());
  runSql(server, 'postgres', TESSERA_SCHEMA);

  const tessera = { postgres: await watchDatabase(site, server.url('postgres')) };
  return { ...(await startChain(site, 'quorum')), components: { tessera } };
};

export const startMultiChain: StartLedger = async (site) => {
  const node = keep(site, await startNodeWithAllKeys(makeNetwork(10)));
  const rpc = await site.traffic.watch(node.origin, 'http');
  return {
    protocol: 'multichain',
    blockchain: 'chain-1',
    acceptLoss: ['chain'],
    rpc,
    auth: { password: { env: 'PASSWORD' } },
  };
};

export const startLightning: StartLedger = async (site) => {
  const secret = randomBytes(32);
  const plugin = '/opt/ledgerhold-lightning-plugin.js';
  const node = await startLightningRpc({
    getinfo: { result: { id: deriveNodeId(secret), version: 'v26.06' } },
    getemergencyrecoverdata: { result: { filedata: '0a'.repeat(200), backed_up_channel_ids: ['a'] } },
    plugin: { result: { plugins: [{ name: plugin, active: true, dynamic: false }] } },
    listconfigs: { result: { configs: { 'important-plugin': { values_str: [plugin], sources: ['config:1'] } } } },
  });
  keep(site, node);

  const folder = join(site.cwd, 'node');
  await mkdir(folder);
  await writeFile(join(folder, 'hsm_secret'), secret);
  await site.traffic.watchSocket(join(node.folder, 'lightning-rpc'), join(folder, 'lightning-rpc'));
  return { protocol: 'lightning', folder, every: '1 hour' };
};
