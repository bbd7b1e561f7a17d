import { parseConfig } from '#config/parse.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import { memoize } from '#io/async/memoize.ts';
import { CHAIN, HOUR, SEQUENCER, type Setup, VALIDATOR } from './simulation.ts';

export const NETWORK = 'acme';
export const INTERVAL = 6 * HOUR;
export const TEST_INTERVAL = 2 * INTERVAL;
export const getComponent = (node: string): string => (node === VALIDATOR ? 'participant' : 'sequencer');

/** No scenario contacts these addresses: `ports.ts` fakes them. */
export function buildNode(name: string, { hasSnapshots }: Setup): object {
  if (name === CHAIN) {
    const rpc = 'http://chain.invalid';
    const nodes = { monitor: { rpc }, validators: [{ name: 'one', rpc }] };
    return { name, protocol: 'ethereum', client: 'geth', enabled: true, timesADay: 4, compression: 'none', ...nodes };
  }
  const isOnVolume = hasSnapshots && name !== SEQUENCER;
  const postgres = {
    url: `postgres://backup@${name}.invalid/ledger`,
    ...(isOnVolume && { volume: { namespace: 'ledger', claim: 'data' } }),
  };
  return {
    name,
    protocol: 'canton',
    every: '6h',
    components: { [getComponent(name)]: { postgres } },
    ...(isOnVolume && { quiesce: { stop: 'true', start: 'true' } }),
  };
}

export const loadConfig = (setup: Setup, recipient: string): LoadedConfig =>
  parseSimulatedConfig({
    network: NETWORK,
    vault: { folder: 'vault' },
    ...(setup.hasSecondVault && { secondVault: { folder: 'second' } }),
    signing: { keyFile: 'signing.pem' },
    encryption: setup.isEncrypted ? { recipients: [recipient] } : 'none',
    ...(setup.hasRestoreTests && { restoreTests: { every: `${TEST_INTERVAL / HOUR}h` } }),
    retention: { keepLast: setup.keepLast },
    nodes: setup.nodes.map((name) => buildNode(name, setup)),
  });

export const parseSimulatedConfig = (document: object): LoadedConfig => parseOnce(JSON.stringify(document));

const refuseSecret = () => Promise.reject(new Error('the simulation has no secrets'));

const parseOnce = memoize(
  (configText: string): LoadedConfig => ({
    configFile: 'ledgerhold.yaml',
    configText,
    config: parseConfig('ledgerhold.yaml', configText),
    path: (path) => (path.startsWith('/') ? path : `/simulation/${path}`),
    secrets: { env: {}, readFile: refuseSecret, secretsManager: refuseSecret },
  }),
);
