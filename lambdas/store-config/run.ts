import { toInstant } from '#core/names.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { initOrAssertVaultNetwork, readVaultFormat } from '#vault/logs/format.ts';
import { type SigningPorts, storeSignerPublicKey } from '#vault/logs/trust.ts';
import { storeConfig } from '#vault/records/configs.ts';
import type { storeDeployedConfig } from './contract.ts';

export async function run(
  { config, omitted }: InputOf<typeof storeDeployedConfig>,
  { vault, clock, signer }: SigningPorts,
): Promise<OutputOf<typeof storeDeployedConfig>> {
  // A machine may write only its own node's files, so it cannot begin a vault.
  if (config.nodes.some((node) => 'machine' in node)) {
    await initOrAssertVaultNetwork(vault, config.network);
    await storeSignerPublicKey(vault, signer);
  }

  // Any other empty vault stays empty, so that it can still be filled from a second vault.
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
