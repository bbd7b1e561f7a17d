import type { NodeName } from '#core/names.ts';
import { Captured } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import { buildToyRun, createToySteps, generateKeys } from '../sets/toy-sets.ts';

/** Takes a toy backup whose receipts have these notes. */
export async function backUpWithNotes(
  vault: Vault,
  node: string,
  slot: string,
  notes: Record<string, string>,
): Promise<void> {
  const steps = createToySteps({ vault, keys: generateKeys() }, buildToyRun(slot, { node: node as NodeName }));
  const { finish } = steps.ports.captures;
  const finishWithNotes = async (handle: string) => Captured.parse({ ...(await finish(handle)), notes });
  Object.assign(steps.ports.captures, { finish: finishWithNotes });
  await steps.claim();
  await steps.capture();
  await steps.seal();
}
