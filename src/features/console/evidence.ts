import { judgeRead } from '../../core/evidence/confirmations.ts';
import type { Damage, Extent } from '../../core/evidence/record.ts';
import type { Confirmation } from '../../core/findings.ts';
import type { OutsidePlace } from '../../core/snapshots/data-places.ts';
import { readEvidence, type StoredEvidence } from '../../vault/evidence.ts';
import type { VaultReader } from './vault-reader.ts';

export const readNodeEvidence = ({ ctx, configured, vault, trust }: VaultReader, node: string) =>
  readEvidence({ vault, trust, network: configured?.config.network }, node, ctx.clock.now());

/** What the records say about reading a backup or a chain's blocks, of which `damage` is the part that concerns them. */
export function describeRead(
  { ctx }: VaultReader,
  evidence: StoredEvidence,
  extent: Extent,
  [damage]: readonly Damage[],
  outside: readonly OutsidePlace[] = [],
): Confirmation {
  if (damage !== undefined) return { state: 'bad', text: `damaged: ${damage.text}`, at: damage.at };
  if (evidence.unreadable !== undefined) return { state: 'never', text: 'its record cannot be verified' };
  return judgeRead(evidence, extent, ctx.clock.now(), outside);
}
