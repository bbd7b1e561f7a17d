import { buildControl, type Control, type RowParts } from '#core/reports/report.ts';
import { DrillRecord, findDecidingStep } from '#core/sets/drill.ts';
import { getStepLabel, getStepText } from '#core/sets/drill-step-labels.ts';
import { formatCount } from '#core/text/format-count.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { DAY_SECONDS } from '#core/time/schedule.ts';
import { getDrillsPrefix } from '../layout/layout.ts';
import type { Document } from '../logs/documents.ts';
import { readLog } from '../logs/numbered.ts';
import { verifyDocumentSignature } from '../logs/verify-log.ts';
import { buildNodeRows, listProblems, type ReportedNode, type ReportFacts } from './backups.ts';

export async function assessRestoreTests(facts: ReportFacts): Promise<Control> {
  const days = facts.policy?.restoreTestDays;
  const when = days === undefined ? 'in the period' : `within ${formatCount(days, 'day')} before the end of the period`;
  const criterion = `Each node was restored in a test ${when}, and its last test passed.`;
  const rows = await buildNodeRows(facts.nodes, (node) => judgeTests(facts, node));
  return buildControl({ id: 'restore-tests', title: 'Restores are tested', criterion }, rows);
}

const getEnd = ({ value }: Document<DrillRecord>): number => Date.parse(value.endedAt);

async function judgeTests(facts: ReportFacts, node: ReportedNode): Promise<RowParts> {
  const { period, policy, verified, formatTime } = facts;
  const prefix = getDrillsPrefix(node.node);
  const problems = listProblems(verified.findings).filter(({ about }) => about.startsWith(prefix));
  const newest = node.inPeriod.at(-1) ?? node.before;
  if (problems.length > 0) {
    const details = problems.map(({ text }) => text);
    return { result: 'unknown', text: 'Records of its tests fail verification.', details, evidence: [newest] };
  }
  const stored = await readLog(facts.vault, prefix, DrillRecord);
  const tests = stored.filter((test) => getEnd(test) < period.to).toSorted((a, b) => getEnd(a) - getEnd(b));
  const last = tests.at(-1);
  const inPeriod = tests.filter((test) => getEnd(test) >= period.from);
  if (inPeriod.length === 0 && node.inPeriod.length === 0)
    return { result: 'not-applicable', basis: 'recorded', text: 'No backup in the period.', evidence: [newest] };
  if (last === undefined)
    return { result: 'not-met', basis: 'recorded', text: 'No restore was tested.', evidence: [newest] };
  const { set, outcome, rtoMilliseconds, manifest, signer } = last.value;
  // A due test is started by the next daily schedule, and takes hours.
  const days = policy?.restoreTestDays;
  const isRecent = getEnd(last) >= (days === undefined ? period.from : period.to - (days + 1) * DAY_SECONDS * 1000);
  const isSigned = (await verifyDocumentSignature(facts, last, signer)).length === 0;
  const others = inPeriod.filter(({ value }) => value.outcome !== 'passed');
  const restored =
    rtoMilliseconds === 0 ? ', but restored nothing' : `: recovery took ${formatSeconds(rtoMilliseconds / 1000)}`;
  const ending = { passed: `passed${restored}`, failed: 'failed', unknown: 'had no clear result' }[outcome];
  const hasRestored = outcome === 'passed' && rtoMilliseconds > 0;
  const count =
    inPeriod.length === 0
      ? 'No test'
      : `${inPeriod.length - others.length} of ${formatCount(inPeriod.length, 'test')} passed`;
  return {
    result: !isRecent || outcome === 'failed' ? 'not-met' : hasRestored ? 'met' : 'unknown',
    basis: isSigned ? 'verified' : 'unknown',
    text: `${count} in the period. The last, of ${set} on ${formatTime(last.value.endedAt)}, ${ending}.`,
    details: others.toReversed().map(({ value }) => {
      const step = findDecidingStep(value.steps);
      return `${formatTime(value.endedAt)}, ${value.set}, ${value.outcome}${step ? `: ${getStepLabel(step.name)}: ${getStepText(step)}` : ''}`;
    }),
    figures: {
      tests: inPeriod.length,
      passed: inPeriod.length - others.length,
      recoverySeconds: rtoMilliseconds / 1000,
    },
    evidence: [last, node.manifests.find(({ sha256 }) => sha256 === manifest), ...others.toReversed()],
  };
}
