import { listOpenFaults } from '#core/evidence/open-faults.ts';
import { parseSetSeq } from '#core/names.ts';
import type { CopyDrillRecord } from '#core/sets/drill.ts';
import type { Vault } from '#core/vault.ts';
import type { Trust } from '../logs/trust.ts';
import { readDrillsNewestFirst } from './drills.ts';
import { readOlderTestsNewestFirst } from './older-tests.ts';

/**
 * The failed restore tests of the backups from number `from` on that have passed none since, oldest first. Unlike the
 * evidence, this includes the failures that do not keep a plan from choosing the backup.
 */
export async function listFailedTests(
  vault: Vault,
  node: string,
  trust: Trust,
  from: number,
): Promise<CopyDrillRecord[]> {
  const tests: CopyDrillRecord[] = await Array.fromAsync(readOlderTestsNewestFirst(vault, node, trust));
  for await (const { record } of readDrillsNewestFirst(vault, node, trust)) {
    if (record === undefined) continue;
    if (parseSetSeq(record.set) < from) break;
    tests.push(record);
  }

  let failed: CopyDrillRecord[] = [];
  for (const test of tests.toSorted((a, b) => Date.parse(a.endedAt) - Date.parse(b.endedAt))) {
    if (test.outcome === 'failed') failed.push(test);
    if (test.outcome === 'passed')
      failed = listOpenFaults(failed, 'unloadable', { kind: 'loaded', covers: ({ set }) => set === test.set });
  }
  return failed;
}
