import { toInstant } from '../../src/core/names.ts';
import type { Clock, Signer } from '../../src/core/ports.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { Vault } from '../../src/core/vault.ts';
import { storeConfig } from '../../src/vault/configs.ts';
import { readVaultFormat } from '../../src/vault/format.ts';
import type { storeDeployedConfig } from './contract.ts';

interface Ports {
  readonly vault: Vault;
  readonly clock: Clock;
  readonly signer: Signer;
}

export async function run(
  { config, omitted }: InputOf<typeof storeDeployedConfig>,
  { vault, clock, signer }: Ports,
): Promise<OutputOf<typeof storeDeployedConfig>> {
  // An empty vault stays empty, so that it can still be filled from a second vault.
  if ((await readVaultFormat(vault)) === undefined) return { outcome: 'no-backup' };
  const isNew = await storeConfig(vault, signer, {
    network: config.network,
    nodes: config.nodes.map(({ name }) => name),
    storedAt: toInstant(clock.now()),
    text: JSON.stringify(config, undefined, 2),
    omitted,
  });
  return { outcome: isNew ? 'stored' : 'unchanged' };
}
