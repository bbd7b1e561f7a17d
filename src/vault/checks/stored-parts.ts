import { listBackedUpParts, type SynchronizerPart } from '#protocols/canton/orderer/outlook.ts';
import type { SetStatus } from '../sets/status.ts';

/** Empty for a backup whose documents cannot be read. */
export function listStoredParts({ manifest, receipts, documents }: SetStatus): SynchronizerPart[] {
  const protocol = documents?.proof.protocol;
  return manifest === undefined || protocol === undefined ? [] : listBackedUpParts(manifest, receipts, protocol);
}
