import { randomBytes } from 'node:crypto';
import { startOAuthServer } from '#cli/demo/network/oauth-server.ts';
import { addUser, startLedgerApi } from '../../fakes/canton/ledger-api.ts';
import type { Traffic } from './counting-proxy.ts';

export const SECRETS = { CLIENT_SECRET: randomBytes(16).toString('hex'), PASSWORD: randomBytes(16).toString('hex') };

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

export function keep<T extends AsyncDisposable>({ onEnd }: Site, resource: T): T {
  onEnd(() => resource[Symbol.asyncDispose]());
  return resource;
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

export const startUsers: StartLedger = async (site) => {
  const api = keep(site, await startLedgerApi());
  for (let n = 0; n < 10; n += 1) addUser(api.state, `user-${n}`);
  return {
    protocol: 'canton-users',
    ledgerApi: await site.traffic.watch(api.origin, 'http'),
    auth: await startLogin(site),
  };
};
