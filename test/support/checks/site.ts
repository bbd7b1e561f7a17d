import { randomUUID } from 'node:crypto';
import { cp, rm, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import type { ProbeResult } from '#core/sets/probed.ts';
import { startAwsAccount } from '../../fakes/aws/aws-account.ts';
import { createEmptyParticipant, startLedgerApi } from '../../fakes/canton/ledger-api.ts';
import { runCli } from '../cli/cli.ts';
import { loadTestContext } from '../context.ts';
import { serve } from '../loopback.ts';
import { deployToFakeRds } from '../restore/deployed-rds.ts';

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

export const AWS_ACCOUNT = "account: '111111111111', region: eu-central-1";
export const RDS_NODE = '{ name: bank, protocol: canton, components: { participant: { rds: ledger } } }';

/** Adds YAML keys to a node that is written in braces. */
export const addKeys = (node: string, keys: string): string => node.replace(/ }$/, `, ${keys} }`);

/** An operator's folder with a config and a vault. All that it names, AWS included, is a fake on loopback. */
export async function openFakeSite() {
  const network = await deployToFakeRds(`  - ${RDS_NODE}\n`);
  const { folder, now } = network;
  const account = await startAwsAccount();
  const pings: string[] = [];
  const deadMansSwitch = await serve((request, response) => {
    pings.push(request.url ?? '');
    response.end();
  });
  // `network` puts the environment back.
  process.env['AWS_ENDPOINT_URL_KMS'] = account.endpoint;
  process.env['AWS_ENDPOINT_URL_SECRETS_MANAGER'] = account.endpoint;
  const password = randomUUID();
  const env: Record<string, string | undefined> = { ...process.env, RPC_PASSWORD: password };
  const started: AsyncDisposable[] = [network, deadMansSwitch, { [Symbol.asyncDispose]: account.stop }];
  const resolve = (...path: string[]) => join(folder, ...path);
  await writeFile(resolve('public-key.pem'), network.keys.publicKey);
  const settings: Record<string, string> = {
    network: 'acme',
    vault: '{ folder: ./vault }',
    encryption: 'none',
    signing: '{ keyFile: ./signing-key.pem }',
    notify: `{ deadMansSwitch: { url: '${deadMansSwitch.origin}/ping' } }`,
  };
  const site = {
    ...network,
    account,
    env,
    password,
    pings,
    resolve,
    /** Stops `server` when the site is disposed of. */
    keep: <Server extends AsyncDisposable>(server: Server): Server => {
      started.push(server);
      return server;
    },
    /** Changes keys at the top of the config. Values are YAML. */
    async configure(changes: Readonly<Record<string, string>>): Promise<void> {
      const lines = Object.entries(Object.assign(settings, changes)).map(([key, value]) => `${key}: ${value}\n`);
      await writeFile(resolve('ledgerhold.yaml'), lines.join(''));
      // The checks count a new node's time from the file's date, so it must be on the site's clock.
      await utimes(resolve('ledgerhold.yaml'), now(), now());
    },
    setNodes: (...nodes: string[]): Promise<void> => site.configure({ nodes: `[${nodes.join(', ')}]` }),
    cli: (...args: readonly string[]) => runCli(args, { cwd: folder, env, now }),
    load: () => loadTestContext({ cwd: folder, env, clock: { now } }),
    /** Runs a command that must succeed. */
    async run(...args: readonly string[]): Promise<void> {
      const { exit, stderr } = await site.cli(...args);
      expect(exit === 0 ? '' : stderr).toBe('');
    },
    /** Backs up these nodes, and makes them the config's. */
    async backUpNodes(...nodes: string[]): Promise<void> {
      await site.setNodes(...nodes);
      await site.run('backup', '--slot', `run-${randomUUID().slice(0, 8)}`);
    },
    /** Backs up the users of a participant: the cheapest real backup. */
    async backUpUsers() {
      const faults: { status?: number } = {};
      const api = site.keep(await startLedgerApi(createEmptyParticipant(), { fault: () => faults.status }));
      const node = `{ name: users, protocol: canton-users, every: 4 hours, ledgerApi: '${api.origin}' }`;
      await site.backUpNodes(node);
      return { api, faults, node };
    },
    /** Backs up `RDS_NODE` as AWS does, a minute after its run was due. Resolves to its snapshot's KMS key. */
    async backUpRds(probed?: ProbeResult): Promise<string> {
      network.shiftClock(DAY_MS - (now().getTime() % DAY_MS) + MINUTE_MS);
      network.rds.addInstance('ledger');
      const key = network.rds.state.instances.get('ledger')?.shape.KmsKeyId ?? '';
      account.keys.set(key, { state: 'Enabled' });
      await site.configure({ aws: `{ ${AWS_ACCOUNT} }`, nodes: `[${RDS_NODE}]` });
      await network.backUp('bank', probed);
      return key;
    },
    /** Does `work`, and then puts the vault back as it was, as from an image of the machine. */
    async forget(work: () => Promise<unknown>): Promise<void> {
      await cp(resolve('vault'), resolve('image'), { recursive: true });
      await work();
      await rm(resolve('vault'), { recursive: true });
      await cp(resolve('image'), resolve('vault'), { recursive: true });
    },
    [Symbol.asyncDispose]: async () => {
      for (const each of started.toReversed()) await each[Symbol.asyncDispose]();
    },
  };
  return site;
}

export type Site = Awaited<ReturnType<typeof openFakeSite>>;
