import { createViolation, type Finding } from '../../core/proof.ts';
import type { Vault } from '../../core/vault.ts';
import { sha256 } from '../../io/digest.ts';
import { getFolder, parseKeyNumber } from '../layout.ts';
import { readOrAddFinding } from '../verify-log.ts';

/** Finds removed drill records. `keys` is the listing of `drills/`. Nothing shows that the newest was removed. */
export function findDrillGaps(keys: readonly string[]): Finding[] {
  const records = keys.filter((key) => parseKeyNumber(key) !== undefined);
  return records.flatMap((key, at) => {
    const before = records[at - 1] ?? '';
    const previous = getFolder(before) === getFolder(key) ? (parseKeyNumber(before) ?? 0) : 0;
    if (parseKeyNumber(key) === previous + 1) return [];
    return [createViolation('LINK_MISSING', key, `the restore test record before ${key} is missing`)];
  });
}

/**
 * Returns a check that a record is not a copy of an earlier one, which could hide a failed drill. A record does not
 * contain its number, but its signature's key has its digest, so the listing shows where else it may be.
 */
export function createDrillCopyCheck(vault: Vault, keys: readonly string[]) {
  const signatures = keys.flatMap((key) => {
    const [, stem, digest] = /^(.+)-([0-9a-f]{64})\.sig$/.exec(key) ?? [];
    return digest === undefined ? [] : [{ record: `${stem}.json`, digest }];
  });
  const byDigest = Map.groupBy(signatures, ({ digest }) => digest);
  return async (drill: { readonly key: string; readonly sha256: string }): Promise<Finding[]> => {
    for (const { record } of byDigest.get(drill.sha256) ?? []) {
      if (record >= drill.key) continue;
      // A drill that lost its number to another one leaves only a signature there.
      const bytes = await readOrAddFinding([], record, () => vault.get(record));
      if (bytes !== undefined && sha256(bytes) === drill.sha256)
        return [createViolation('DRILL_WRONG', drill.key, `${drill.key} is a copy of ${record}`)];
    }
    return [];
  };
}
