import { expect, test } from '@jest/globals';
import { formatDrillReport } from '../../../../src/cli/render/restore/drill.ts';
import { Instant, NetworkName, NodeName, Sha256 } from '../../../../src/core/names.ts';

test('the restore test report for a keys-only backup mentions no database server', () => {
  const at = Instant.parse('2026-11-21T08:00:00Z');
  const steps = ['prove the set', 'open keys'].map((name) => ({
    name,
    outcome: 'passed' as const,
    milliseconds: 5,
    text: '1 kB',
  }));
  const result = {
    format: 'ledgerhold/drill/1' as const,
    network: NetworkName.parse('acme'),
    node: NodeName.parse('master'),
    set: 'master/1',
    manifest: Sha256.parse('0'.repeat(64)),
    outcome: 'passed' as const,
    steps,
    rtoMilliseconds: 5,
    startedAt: at,
    endedAt: at,
  };
  const text = formatDrillReport({ result, record: 'drills/master/1.json' });
  expect(text[0]).toBe('master/1 passed its restore test: what comes back is what was backed up.');
  expect(text.filter((line) => line.startsWith('  '))).toEqual([expect.stringMatching(/^ {2}open keys +passed/)]);
  expect(formatDrillReport({ result, record: 'drills/master/1.json' }, true)[1]).toMatch(
    /^ {2}verify the backup +passed/,
  );
  expect(text.join('\n')).not.toContain('server');
});
