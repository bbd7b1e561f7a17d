import { rm } from 'node:fs/promises';
import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { getCheckExitCode } from '#cli/commands/status-codes.ts';
import { formatAssessment, formatState } from '#cli/render/assessment.ts';
import { formatDoctorReport } from '#cli/render/doctor.ts';
import { formatNetworkStatus } from '#cli/render/sets/status.ts';
import { formatOverview } from '#cli/render/status/overview.ts';
import { toAssessment } from '#core/checks/assessment.ts';
import { Assessment, type Recovery } from '#core/checks/findings.ts';
import { listProblems } from '#core/checks/problems.ts';
import type { ProblemFinding } from '#core/checks/results.ts';
import { runDoctor } from '#features/doctor/doctor.ts';
import { createServeMetrics } from '#features/serve/metrics/metrics.ts';
import { getNodeAnswer } from '#features/status/network/answer.ts';
import { toStatusJson } from '#features/status/network/json.ts';
import { createNetworkStatusReader, type NetworkStatus } from '#features/status/network/status.ts';
import { describeNodeState, STATE_LABELS } from '#web/page/verdict.ts';
import { printOnTerminal } from '../../support/cli/terminal.ts';
import { SET_NODE, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();
const now = new Date('2026-11-03T00:00:00Z');

/** Ordinary words, and names that are parts of each other. */
const NAMES = ['backup', 'bank', 'bank-1', 'the'];

const evidence = fc.record({
  state: fc.constantFrom('good', 'good', 'stale', 'bad', 'never'),
  text: fc.constant('evidence'),
});

const generateRecovery = (node: string): fc.Arbitrary<Recovery> =>
  fc.record({
    node: fc.constant(node),
    restorable: fc.constantFrom('yes', 'yes', 'yes', 'no', 'unknown'),
    lossSeconds: fc.constantFrom(60, 60, 7200),
    maxLossSeconds: fc.constantFrom(3600, 3600, undefined),
    nextRunAt: fc.constantFrom('2026-11-03T01:00:00Z', '2026-11-03T01:00:00Z', undefined),
    restoreTested: evidence,
  });

const finding: fc.Arbitrary<ProblemFinding> = fc.record(
  {
    level: fc.constantFrom('warn', 'fail', 'unknown'),
    problem: fc.constantFrom('ONE', 'OTHER'),
    text: fc.constant('the backup of bank and bank-1 has a flaw'),
    subject: fc.constantFrom(...NAMES, 'network'),
    nodes: fc.subarray(NAMES),
    alarm: fc.constantFrom('RUN_FAILED', 'CHECK_FAILED', 'DRILL_OVERDUE'),
    isSkipped: fc.constant(true),
    cause: fc.constant({ error: 'DatabaseUnavailable', source: 'db' }),
  },
  { requiredKeys: ['level', 'problem', 'text', 'subject'] },
);

function assess(recovery: Recovery[], findings: ProblemFinding[]): Assessment {
  const check = { id: 'some', title: 'some', needs: 'vault' } as const;
  return toAssessment({
    now,
    recovery,
    skipped: [],
    results: [{ check, subject: 'network', checkedAt: now, findings }],
  });
}

async function scrape(assessment: Assessment): Promise<string> {
  const metrics = createServeMetrics('net', { now: () => now });
  const ports = { assess: async () => assessment, steps: {} } as Parameters<typeof metrics.observe>[1];
  await metrics.observe([], ports).assess();
  return metrics.render();
}

/** The status of one real node, repeated for each node of the assessment. */
function toNetworkStatus(real: NetworkStatus, assessment: Assessment): NetworkStatus {
  const nodes = real.nodes.flatMap((status) =>
    NAMES.map((node) => ({ ...status, node, ...getNodeAnswer(assessment, { ...status, node }) })),
  );
  return { ...real, nodes, assessment };
}

test('all views agree on the state of each node and of the network', async () => {
  await folder.sealSet('one');
  const real = await createNetworkStatusReader(await folder.load([SET_NODE]))();
  const seen = new Set<string>();

  const compareViews = async (recovery: Recovery[], findings: ProblemFinding[]) => {
    const assessment = Assessment.parse(assess(recovery, findings));
    const network = toNetworkStatus(real, assessment);
    const overview = { assessment, network, isVerbose: false, render: String };
    const terminal = printOnTerminal((size) => formatOverview(overview, size), { rows: 200, columns: 200 });
    const pipe = formatNetworkStatus(network, false, String).join('\n');
    const withoutConfig = formatAssessment(assessment, String).join('\n');
    const metrics = await scrape(assessment);

    for (const verdict of assessment.nodes) {
      const { node, state } = verdict;
      seen.add(state);

      expect(terminal).toMatch(new RegExp(`^${node} +${formatState(state)} `, 'm'));
      for (const text of [pipe, withoutConfig])
        expect(text).toMatch(new RegExp(`^${node} +restorable: .*; state: ${formatState(state)}$`, 'm'));
      expect(toStatusJson(network).nodes.find((each) => each.node === node)?.state).toBe(state);
      expect(metrics).toContain(`ledgerhold_node_state{network="net",node="${node}",state="${state}"} 1`);
      expect(describeNodeState(verdict)).toEqual({ label: STATE_LABELS[state], tone: state });
    }

    expect(new Set([terminal, pipe, withoutConfig].map((text) => text.split('\n')[0])).size).toBe(1);
    expect(metrics).toContain(`ledgerhold_state{network="net",state="${assessment.state}"} 1`);
    if (assessment.state === 'fail') expect(getCheckExitCode(assessment)).toBe(1);
  };

  const recoveries = fc.tuple(...NAMES.map(generateRecovery));
  await fc.assert(fc.property(recoveries, fc.array(finding, { maxLength: 3 }), compareViews), { numRuns: 60 });
  expect([...seen].sort()).toEqual(['fail', 'ok', 'unknown', 'warn']);
});

test('a node gets only its own findings, whatever their messages name', () => {
  const healthy = { restorable: 'yes', lossSeconds: 1, maxLossSeconds: 60, nextRunAt: now.toISOString() } as const;
  const text = 'the backup of bank-1 is older than that of bank';
  const { nodes } = assess(
    NAMES.map((node) => ({ node, ...healthy })),
    [
      { level: 'fail', problem: 'OLD', subject: 'bank-1', text },
      { level: 'fail', problem: 'FULL', text },
    ],
  );

  expect(nodes.filter(({ state }) => state !== 'ok')).toMatchObject([{ node: 'bank-1', reasons: ['OLD'] }]);
});

describe('with real checks', () => {
  test('a PostgreSQL server that is down is one problem in status and in doctor', async () => {
    await folder.sealSet('one');
    const ctx = await folder.load([SET_NODE, SET_NODE.replace('toy-1', 'toy-2').replace('/p"', '/q"')]);

    const { assessment } = await createNetworkStatusReader(ctx)();
    const ofServer = listProblems(assessment).filter(({ preventedChecks }) => preventedChecks.length > 0);
    expect(ofServer).toMatchObject([{ main: { cause: 'DatabaseUnavailable 127.0.0.1:1' }, names: ['toy-1', 'toy-2'] }]);

    const lines = formatDoctorReport(await runDoctor(ctx), false, String);
    expect(lines.filter((line) => line.includes('127.0.0.1:1'))).toHaveLength(1);
  });

  test('a node whose backup is damaged has failed, and every finding has a code and its nodes', async () => {
    await folder.sealSet('one');
    await rm(folder.resolve('vault/sets/toy-1/runs'), { recursive: true });

    const { assessment } = await createNetworkStatusReader(await folder.load([SET_NODE]))();

    expect(assessment).toMatchObject({
      state: 'fail',
      nodes: [{ state: 'fail', reasons: expect.arrayContaining(['BACKUP_DAMAGED']) }],
    });
    for (const each of assessment.findings) expect(each).toMatchObject({ code: expect.any(String), nodes: ['toy-1'] });
    expect(listProblems(assessment).filter(({ main }) => main.state === 'fail')).toMatchObject([
      {
        main: { problem: 'BACKUP_DAMAGED' },
        others: expect.arrayContaining([expect.objectContaining({ problem: 'NOT_RESTORABLE' })]),
      },
    ]);
  });

  test('a disabled node without backups is a warning', async () => {
    const ctx = await folder.load([SET_NODE.replace('every:', 'enabled: false, every:')]);

    const { assessment } = await createNetworkStatusReader(ctx)();

    expect(assessment).toMatchObject({ needsAttention: false, state: 'warn', nodes: [{ state: 'warn' }] });
  });
});
