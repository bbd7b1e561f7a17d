import { addResults } from '#core/evidence/add-results.ts';
import { listOpenFaults } from '#core/evidence/open-faults.ts';
import { getReadAt } from '#core/evidence/queries.ts';
import { type Damage, type DamageMemory, type Evidence, NO_EVIDENCE, type Result } from '#core/evidence/record.ts';
import { toInstant } from '#core/names.ts';
import { parseBlockRange } from '../layout/layout.ts';

/** Applies results that could not be recorded. Good ones only end remembered damage, and confirm nothing. */
export function rememberResults(
  { unrecordedDamage }: DamageMemory,
  node: string,
  results: readonly Result[],
  now: Date,
): void {
  const before = { ...NO_EVIDENCE, damage: [...(unrecordedDamage?.get(node) ?? [])] };
  unrecordedDamage?.set(node, addResults(before, results, toInstant(now)).damage);
}

/** The remembered damage that the vault's evidence neither has, nor ends with a later read. */
export function listUnrecordedDamage({ unrecordedDamage }: DamageMemory, node: string, evidence: Evidence): Damage[] {
  const isRecorded = ({ vault, file }: Damage) =>
    evidence.damage.some((each) => each.vault === vault && each.file === file);
  const wasReadSince = ({ vault, seq, file, at }: Damage): boolean => {
    const blocks = parseBlockRange(file);
    const extent = seq === undefined ? blocks && { blocks } : { seq };
    const readAt = extent && getReadAt(evidence, extent, vault);
    return readAt !== undefined && readAt > new Date(at);
  };

  const remembered = unrecordedDamage?.get(node) ?? [];
  const open = listOpenFaults(remembered, 'damaged', { kind: 'read', covers: wasReadSince });
  // The record forgets old reads, which must not bring the damage back.
  if (open.length < remembered.length) unrecordedDamage?.set(node, open);
  return open.filter((each) => !isRecorded(each));
}
