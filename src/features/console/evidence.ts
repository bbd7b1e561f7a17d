import { judgeRead } from '#core/checks/confirmations.ts';
import type { Confirmation } from '#core/checks/findings.ts';
import { formatCause, getDamageCause } from '#core/checks/results.ts';
import type { Extent } from '#core/evidence/record.ts';
import type { BackupData } from '#core/kinds/kinds.ts';
import type { Fault } from '#core/restore/faults.ts';
import type { StoredEvidence } from '#vault/records/evidence.ts';
import type { VaultReader } from './vault-reader.ts';

/** What the checks see missing in a backup. No earlier read speaks against it. */
export async function findSeenDamage(reader: VaultReader, backup: string): Promise<Confirmation | undefined> {
  const cause = formatCause(getDamageCause(backup));
  const found = (await reader.listSeenDamage()).find((finding) => finding.cause === cause);
  return found && { state: 'bad', text: `damaged: ${found.message.replace(`${backup}: `, '')}` };
}

/** The first fault of a backup or of a chain's blocks, or else when they were read. */
export function describeRead(
  { ctx }: VaultReader,
  evidence: StoredEvidence,
  extent: Extent,
  faults: readonly Fault[],
  data?: readonly BackupData[],
): Confirmation {
  const { text, at } = faults[0] ?? {};
  if (text !== undefined)
    return at === undefined ? { state: 'bad', text } : { state: 'bad', text: `damaged: ${text}`, at };
  if (evidence.unreadable !== undefined) return { state: 'never', text: 'its record cannot be verified' };
  return judgeRead(evidence, extent, ctx.clock.now(), data);
}
