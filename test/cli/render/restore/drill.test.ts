import { expect, test } from '@jest/globals';
import { createAdviceRenderer } from '#cli/render/advice.ts';
import { formatDrillReport } from '#cli/render/restore/drill.ts';
import { createDrillProgress } from '#cli/render/restore/drill-progress.ts';
import { Instant, NetworkName, NodeName, Sha256 } from '#core/names.ts';
import { addComparison, toCoverageStep } from '#core/sets/drill.ts';

function buildPassedResult(...names: string[]) {
  const at = Instant.parse('2026-11-21T08:00:00Z');
  const steps = names.map((name) => ({
    name,
    outcome: 'passed' as const,
    milliseconds: 5,
    text: '1 kB',
  }));
  return {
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
}

test('the restore test report for a keys-only backup mentions no database server', () => {
  const result = buildPassedResult('prove the set', 'open keys');
  const text = formatDrillReport({ result, record: 'drills/master/1.json' }, false, createAdviceRenderer());
  expect(text[0]).toBe('master/1 passed its restore test.');
  expect(text.filter((line) => line.startsWith('  '))).toEqual([expect.stringMatching(/^ {2}open keys +passed/)]);
  expect(formatDrillReport({ result, record: 'drills/master/1.json' }, true, createAdviceRenderer())[1]).toMatch(
    /^ {2}verify the backup +passed/,
  );
  expect(text.join('\n')).not.toContain('server');
});

test.each([
  [{ positions: true, tables: 412, rows: 60_000 }, ': 412 tables, 60,000 rows and all positions match'],
  [{ positions: true }, ': all positions match'],
  [{ positions: false, tables: 1, rows: 1 }, ': 1 table and 1 row match'],
  [
    { positions: true, tables: 2, rows: 0, uncounted: ['a', 'b', 'c', 'd'] },
    ': 2 tables, 0 rows and all positions match; the rows of a, b, c and 1 more could not be counted',
  ],
  [{ positions: false }, ''],
])('a passed restore test says what it has compared (%j)', (compared, expected) => {
  const passed = buildPassedResult('check positions and identity');
  const steps = addComparison([toCoverageStep({ ran: [], leftOut: [] }), ...passed.steps], compared);
  const getVerdict = (outcome: 'passed' | 'unknown') =>
    formatDrillReport({ result: { ...passed, steps, outcome }, record: null }, false, createAdviceRenderer())[0];

  expect(getVerdict('passed')).toBe(`master/1 passed its restore test${expected}.`);
  expect(getVerdict('unknown')).toBe('master/1 could not be tested.');
});

test('a routine restore test that passed is reported in two lines', () => {
  const result = buildPassedResult('prove the set', 'restore participant', 'check positions and identity');
  expect(formatDrillReport({ result, record: 'drills/master/1.json' }, false, createAdviceRenderer()).slice(1)).toEqual(
    ['Measured recovery time: 5 ms, on this machine. The result is saved in the vault.'],
  );
});

test.each([
  [false, []],
  [true, ['restore participant: passed in 30.0 s']],
])('when --verbose is %s, a restore test prints %j for a step that took 30 s', (verbose, expected) => {
  const lines: string[] = [];
  const flags = { config: 'ledgerhold.yaml', json: false, quiet: false, verbose };
  const { onStep } = createDrillProgress({ flags, note: (line) => void lines.push(line) });
  onStep({ name: 'restore participant', outcome: 'passed', milliseconds: 30_000, text: '' });
  expect(lines).toEqual(expected);
});

test('a failed restore test names its runbook', () => {
  const result = { ...buildPassedResult('restore participant'), outcome: 'failed' as const };
  expect(formatDrillReport({ result, record: 'drills/master/1.json' }, false, createAdviceRenderer())).toContain(
    'What to do: docs/runbooks/drill-failed.md',
  );
});
