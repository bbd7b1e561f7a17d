import { NodeName } from '#core/names.ts';
import { type Clock } from '#core/ports.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { Vault } from '#core/vault.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import type { listNodes } from './contract.ts';

export async function run(
  _: InputOf<typeof listNodes>,
  { vault, clock }: { readonly vault: Vault; readonly clock?: Clock },
): Promise<OutputOf<typeof listNodes>> {
  const nodes = (await listVaultSubfolderNames(vault)).map((node) => NodeName.parse(node));

  // Each hour's run starts with another node, so that runs that time out do not always miss the same ones.
  const hour = Math.floor((clock?.now().getTime() ?? 0) / 3_600_000);
  const first = hour % Math.max(1, nodes.length);
  return { nodes: [...nodes.slice(first), ...nodes.slice(0, first)] };
}
