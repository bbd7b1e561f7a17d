import { toInstant } from '../../src/core/names.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import { isExtendedPath, omitExtendedKeys } from '../../src/core/storage/extended-config.ts';
import { readVaultFormat } from '../../src/vault/logs/format.ts';
import type { SigningPorts } from '../../src/vault/logs/trust.ts';
import { storeConfig } from '../../src/vault/records/configs.ts';
import type { storeDeployedConfig } from './contract.ts';

export async function run(
  { config, omitted }: InputOf<typeof storeDeployedConfig>,
  { vault, clock, signer }: SigningPorts,
): Promise<OutputOf<typeof storeDeployedConfig>> {
  // An empty vault stays empty, so that it can still be filled from a second vault.
  if ((await readVaultFormat(vault)) === undefined) return { outcome: 'no-backup' };

  const whole = {
    network: config.network,
    nodes: config.nodes.map(({ name }) => name),
    storedAt: toInstant(clock.now()),
    text: JSON.stringify(config, undefined, 2),
    omitted,
  };
  const withoutExtended = omitExtendedKeys(config);
  const reduced = withoutExtended && {
    text: JSON.stringify(withoutExtended, undefined, 2),
    omitted: omitted.filter((path) => !isExtendedPath(path)),
  };

  const isNew = await storeConfig(vault, signer, whole, reduced);
  return { outcome: isNew ? 'stored' : 'unchanged' };
}
