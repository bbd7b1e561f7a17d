import * as z from 'zod';
import type { CaptureSource } from '#core/aws/capture-sources.ts';
import type { LedgerOnAws } from '../contracts/ledger.ts';
import { captureKeys } from './capture-keys.ts';
import type { MultiChainNode } from './schema.ts';

/** The node settings that are passed to the capture Lambda, besides the RPC URL. */
const Settings = z.strictObject({
  blockchain: z.string(),
  user: z.string(),
  acceptLoss: z.string().optional(),
  hasPeers: z.literal('true').optional(),
});
const Secrets = z.strictObject({ password: z.string() });

export const multichainOnAws: LedgerOnAws = {
  name: 'multichain',
  captures: {
    keys: (name, { at, settings, secrets }, ports) => {
      const { blockchain, user, acceptLoss, hasPeers } = Settings.parse(settings);
      const password = { secretsManager: Secrets.parse(secrets).password };
      const copies = {
        acceptLoss: acceptLoss?.split(',') as MultiChainNode['acceptLoss'],
        hasUnaskedPeers: hasPeers !== undefined,
      };
      return captureKeys({ name, blockchain, rpc: at, auth: { user, password }, ...copies }, ports);
    },
  },
};

export function getKeysAwsCaptureSource(node: MultiChainNode): CaptureSource {
  const { blockchain, rpc, auth, vpc, acceptLoss, peers, standby } = node;
  const { secretsManager: password } = auth.password;
  if (password === undefined || explainKeysNotOnAws(node) !== undefined) {
    return { elsewhere: { kind: 'multichain', at: rpc } };
  }
  const copies = {
    ...(acceptLoss && { acceptLoss: acceptLoss.join() }),
    ...((peers ?? standby) && { hasPeers: 'true' }),
  };
  const parameters = { settings: { blockchain, user: auth.user, ...copies }, secrets: { password } };
  return { fetched: { protocol: 'multichain', at: rpc, ...parameters, ...(vpc && { private: true }) } };
}

/** Returns why a Lambda cannot capture the keys, or undefined if it can. */
export function explainKeysNotOnAws({ rpc, auth, vpc, walletPassphrase }: MultiChainNode): string | undefined {
  if (walletPassphrase !== undefined) return '`walletPassphrase` is not supported on AWS: keep the wallet unlocked';
  if (auth.password.secretsManager?.startsWith('arn:') !== true) {
    return '`auth.password` must be a secret in AWS Secrets Manager, named by its ARN';
  }
  if (vpc === undefined && !rpc.startsWith('https:')) {
    return '`rpc` must begin with https, or the node must have a `vpc`';
  }
  return undefined;
}
