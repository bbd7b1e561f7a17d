import { expect, test } from '@jest/globals';
import { addResults } from '../../../src/core/evidence/add-results.ts';
import { isReadDue } from '../../../src/core/evidence/due.ts';
import { NO_EVIDENCE, type Result } from '../../../src/core/evidence/record.ts';
import { Instant } from '../../../src/core/names.ts';

test('with more kept backups than a record remembers, the forgotten ones are read once a day, and new ones at once', () => {
  const kept = Array.from({ length: 365 }, (_, n) => 42 * n + 1);
  const results = kept.map((seq): Result => ({ kind: 'read', seq, files: [] }));
  const at = Instant.parse('2026-11-01T01:00:00.000Z');
  const evidence = addResults(NO_EVIDENCE, [...results, { kind: 'bytes-read-back', bytes: 1 }], at);
  const listDue = (now: string) =>
    [...kept, 20_000].filter((seq) => isReadDue(evidence, { seq }, 'first', new Date(now)));
  expect(listDue('2026-11-01T05:00:00Z')).toEqual([20_000]);
  expect(listDue('2026-11-02T01:00:00Z')).toHaveLength(365 - 256 + 1);
});
