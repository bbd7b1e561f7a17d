import { expect, test } from '@jest/globals';
import { addResults } from '#core/evidence/add-results.ts';
import { NO_EVIDENCE, type Result } from '#core/evidence/record.ts';
import { Instant } from '#core/names.ts';
import { toUnitIfDue } from '#vault/read-back/units.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';

test('with more kept backups than the evidence remembers, each is still due every 5 days, and a new one at once', () => {
  const kept = Array.from({ length: 365 }, (_, n) => 42 * n + 1);
  const at = Instant.parse('2026-11-01T01:00:00.000Z');
  const results = kept.map((seq): Result => ({ kind: 'read', seq, files: [] }));
  const source = {
    node: 'bank',
    vault: new MemoryVault(),
    trust: new Map(),
    evidence: addResults(NO_EVIDENCE, results, at),
  };

  const listDue = (now: string) =>
    [...kept, 20_000].filter((seq) => {
      const readMs = kept.includes(seq) ? Date.parse(at) : undefined;
      const backup = { from: seq, to: seq, storage: 'vault', bytes: 1, createdMs: 0, sinceMs: 0, readMs } as const;
      return toUnitIfDue({ ...source, now: new Date(now) }, backup, 'first') !== undefined;
    });
  expect(listDue('2026-11-05T05:00:00Z')).toEqual([20_000]);
  expect(listDue('2026-11-06T01:00:00Z')).toHaveLength(366);
});
