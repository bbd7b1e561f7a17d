import type { InputOf, OutputOf } from '#core/step.ts';
import { type KeySecretPorts, storeKeySecrets } from '#vault/chain/key-secrets.ts';
import type { ChainPorts } from '../shared/chain-ports.ts';
import type { storeKeys } from './contract.ts';

export async function run(
  { run }: InputOf<typeof storeKeys>,
  ports: KeySecretPorts & Pick<ChainPorts, 'openChain'>,
): Promise<OutputOf<typeof storeKeys>> {
  await storeKeySecrets(run, await ports.openChain(run.node), ports);
  return {};
}
