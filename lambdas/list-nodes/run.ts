import { NodeName } from '../../src/core/names.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { Vault } from '../../src/core/vault.ts';
import { listVaultSubfolderNames } from '../../src/vault/manifests.ts';
import type { listNodes } from './contract.ts';

export async function run(
  _: InputOf<typeof listNodes>,
  { vault }: { readonly vault: Vault },
): Promise<OutputOf<typeof listNodes>> {
  return { nodes: (await listVaultSubfolderNames(vault)).map((node) => NodeName.parse(node)) };
}
