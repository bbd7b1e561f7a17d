import { describe, expect, test } from '@jest/globals';
import { getCheckExitCode } from '#cli/commands/status-codes.ts';
import { formatOverview, type Overview } from '#cli/render/status/overview.ts';
import { toAssessment } from '#core/checks/assessment.ts';
import type { Assessment, Recovery } from '#core/checks/findings.ts';
import { type CheckFinding, type ProblemFinding, toUnreadDatabaseFinding } from '#core/checks/results.ts';
import { createNetworkStatusReader } from '#features/status/network/status.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { createHistoryRunner } from '../../support/chain/toy-history.ts';
import { printOnTerminal, type TerminalOptions } from '../../support/cli/terminal.ts';
import { BACKED_UP_AT, CHAIN_NODE_CONFIG, SET_NODE, useStatusFolder } from '../../support/status-folder.ts';

const now = new Date('2026-11-03T00:00:00Z');
const GREEN = '\u001b[32m';
const NAMES = Array.from({ length: 10 }, (_, index) => `validator-${index + 1}`);

const buildRecovery = (node: string, changes: Partial<Recovery> = {}): Recovery => ({
  node,
  restorable: 'yes',
  backup: `${node}/1`,
  lossSeconds: 3900,
  maxLossSeconds: 21_600,
  nextRunAt: '2026-11-03T03:00:00Z',
  restoreTested: { state: 'good', text: 'restore tested', at: '2026-11-01T00:00:00Z' },
  ...changes,
});

function assess(recovery: Recovery[], findings: CheckFinding[] = [], id = 'some'): Assessment {
  const check = { id, title: id, needs: 'vault' } as const;
  return toAssessment({ now, recovery, skipped: [], results: [{ check, subject: 'a', checkedAt: now, findings }] });
}

const print = (assessment: Assessment, options: TerminalOptions & Partial<Overview> = {}): string =>
  printOnTerminal(
    (size) => formatOverview({ assessment, isVerbose: false, render: String, ...options }, size),
    options,
  );

describe('ten nodes, of which one is in trouble', () => {
  const recovery = NAMES.map((name) => buildRecovery(name));
  const failure: CheckFinding = {
    level: 'fail',
    problem: 'FLAW',
    subject: 'validator-7',
    text: 'it broke',
    remedy: 'Repair it.',
  };
  const warnings = NAMES.map(
    (subject, index): CheckFinding => ({
      level: 'warn',
      problem: 'FLAW',
      subject,
      text: `flaw ${index}`,
      remedy: `Mend ${index}.`,
    }),
  );
  const assessment = assess(recovery, [...warnings, failure]);

  test('fit one screen, with that node first, its remedies, and the number of other warnings', () => {
    const lines = print(assessment).split('\n');

    expect(lines.length).toBeLessThanOrEqual(24);
    expect(lines.slice(0, 4)).toEqual([
      'NEEDS ATTENTION: validator-7. 10 of 10 nodes can be restored.',
      '',
      'NODE          STATE  RESTORABLE  DATA AT RISK  SECOND COPY  RESTORE TEST',
      'validator-7   FAIL   yes         1 h 5 min     not checked  2 days ago',
    ]);
    expect(lines.join('\n')).toMatch(/fail +validator-7: it broke \[page\]\n +→ Repair it.*Mend 6.*9 more warnings/s);
  });

  test.each([{ rows: 60 }, { isVerbose: true }])('show every warning with %j', (options) => {
    expect(print(assessment, options).match(/→ Mend/g)).toHaveLength(10);
  });

  test('end with the verdict if it has scrolled away', () => {
    expect(print(assessment, { rows: 10 })).toMatch(/\nNEEDS ATTENTION: validator-7\..*\n$/);
  });

  test('share a warning, whose command can be pasted', () => {
    const shared = NAMES.slice(1).map(
      (subject): CheckFinding => ({
        level: 'warn',
        problem: 'FLAW',
        subject,
        text: `${subject}: old`,
        remedy: `Run \`x ${subject}\`.`,
      }),
    );
    expect(print(assess(recovery, shared))).toContain(
      'warn     all nodes except validator-1: old\n         → Run `x validator-2`. Do the same for the others.\n\n',
    );
  });
});

test.each<Pick<ProblemFinding, 'level' | 'alarm' | 'waits' | 'subject'>>([
  { level: 'fail' },
  { level: 'unknown' },
  { level: 'warn', alarm: 'RUN_FAILED' },
  { level: 'warn', alarm: 'CHECK_FAILED' },
  { level: 'fail', waits: { until: now.toISOString(), for: 'the next backup' } },
  { level: 'fail', subject: 'network' },
])('the row agrees with the exit code for %j', (finding) => {
  const assessment = assess([buildRecovery('a')], [{ ...finding, problem: 'LOST', nodes: ['a'], text: 'a/1 is lost' }]);

  expect(print(assessment)).toContain(`\na     ${getCheckExitCode(assessment) === 1 ? 'FAIL' : 'UNKNOWN'}`);
  expect(print(assessment, { env: {} })).not.toContain(GREEN);
});

test('ten nodes whose database server is down have one problem, with one remedy', () => {
  const error = Object.assign(new DatabaseUnavailable('db:5432 is down', 'Start it.'), { source: 'db:5432' });
  const findings = NAMES.map((subject) => ({
    ...toUnreadDatabaseFinding(`${subject}/app is not compared`, error),
    subject,
  }));
  const assessment = assess(
    NAMES.map((name) => buildRecovery(name)),
    findings,
    'fork check',
  );

  expect(print(assessment)).toMatch(/^10 of 10 nodes can be restored, with 1 warning\./);
  expect(print(assessment)).toMatch(/warn +all 10 nodes: .*\n +Not checked: fork check\.\n +→ Start it\.\n\n/);
  expect(print(assessment, { isVerbose: true })).toContain('validator-10/app');
});

test('the verdict names a member, which has no row', () => {
  const assessment = assess(
    [buildRecovery('a')],
    [{ level: 'fail', problem: 'FLAW', subject: 'bank', text: 'it lags' }],
  );
  expect(print(assessment)).toMatch(/^NEEDS ATTENTION: bank\./);
});

test.each<[Partial<Recovery>, RegExp, boolean]>([
  [{}, /ok +yes +1 h 5 min/, true],
  [{ isReplicated: true }, /ok +yes +none \(replica\)/, true],
  [{ isLossUnknown: true }, /ok +yes +unknown/, false],
  [{ lossSeconds: 30_000 }, /warn +yes +8 h 20 min/, false],
  [{ restorable: 'no', lossSeconds: undefined, reason: 'no replica' }, /FAIL +NO +everything.*no replica/s, false],
  [{ restorable: 'unknown' }, /UNKNOWN +unknown/, false],
  [{ restoreTested: { state: 'never', text: '' } }, /warn .* never/, false],
  [{ restoreTested: { state: 'bad', text: '' } }, /FAILED/, false],
  [{ read: { state: 'never', text: 'a snapshot', isImpossible: true } }, /note {2}a: a snapshot/, false],
  [{ copied: { state: 'bad', text: '' } }, /warn .* DAMAGED/, false],
])('a node with %j reads %s', (changes, expected, isGreen) => {
  const assessment = assess([buildRecovery('a', changes)]);

  expect(print(assessment)).toMatch(expected);
  expect(print(assessment, { env: {} }).includes(GREEN)).toBe(isGreen);
});

test('a copy that was verified earlier does not hide a second vault that is unreachable now', () => {
  const recovery = buildRecovery('a', { copied: { state: 'good', text: '' } });
  const assessment = assess(
    [recovery],
    [{ level: 'fail', problem: 'FLAW', occurrence: 'unreachable', text: 'down' }],
    'second-vault',
  );
  expect(print(assessment)).toContain('UNREACHABLE');
});

test.each([40, 64, 80, 120])('a long name is whole, and no line exceeds %i columns', (columns) => {
  const name = 'a-validator-with-a-remarkably-long-name';
  const text = print(assess([buildRecovery(name), buildRecovery('b')]), { columns });

  expect(text).toContain(name);
  expect(text.match(/2 days ago/g)).toHaveLength(2);
  expect(text.split('\n').filter((line) => line.length > columns)).toEqual([]);
});

test('with NO_COLOR there is no escape sequence, not even one from a name', () => {
  expect(print(assess([buildRecovery('a\u001b[2J')]))).not.toContain('\u001b');
});

describe('with a config', () => {
  const folder = useStatusFolder();

  test('nodes and chains have a row, and a missing scheduler is a problem', async () => {
    await folder.sealSet('one');
    const place = { vault: folder.openVault(), keys: folder.keys, network: 'toy-net', now: () => BACKED_UP_AT };
    await (await createHistoryRunner(place, 5)).run('one');
    const network = await createNetworkStatusReader(await folder.load([SET_NODE, CHAIN_NODE_CONFIG]))();
    const text = print(network.assessment, { network, rows: 99 });

    expect(text).toMatch(/^toy-1 .* none /m);
    expect(text).toMatch(/^consortium .* yes +1 h +none +never$/m);
    expect(text).toContain('no scheduler seems to be running');
  });
});
