import { ALARMS, getRunbookPath } from '../alarms/alarms.ts';
import { omitCallDetails } from '../aws/call-details.ts';
import { type Assessment, type HealthFinding, Level, type NotChecked, type Recovery } from './findings.ts';
import { PLAIN_SETUP, renderRemedy, type Setup } from './remedy.ts';
import {
  type CheckInfo,
  type CheckResult,
  type CheckRun,
  formatCause,
  getAlarm,
  NEEDS,
  type ProblemFinding,
  replaceRefusedAdvice,
} from './results.ts';
import { joinDamageOfBothVaults } from './shared-damage.ts';
import { judgeNetwork, WORST_STATE_FIRST } from './verdict.ts';

/** A finding other than `ok`, with what it shares with the other findings of its check. */
export interface CheckProblem {
  readonly result: CheckResult;
  readonly found: ProblemFinding;
  readonly subject: string;
  readonly nodes: readonly string[];
  readonly cause: string | undefined;
}

/** Corrects each finding by what the other checks have found. */
export const relateFindings = (results: readonly CheckResult[]): CheckResult[] =>
  joinDamageOfBothVaults(replaceRefusedAdvice(results));

/** Gives each problem its nodes and its cause. `nodeNames` are the subjects that are nodes. */
export function listCheckProblems(results: readonly CheckResult[], nodeNames: readonly string[]): CheckProblem[] {
  const problems = results.flatMap((result) =>
    result.findings.flatMap((found) => {
      if (found.level === 'ok') return [];

      const subject = found.subject ?? result.subject;
      const isOfNode = nodeNames.includes(subject);
      return { result, found, subject, nodes: found.nodes ?? (isOfNode ? [subject] : []) };
    }),
  );

  const findSource = (error: string, nodes: readonly string[]): string | undefined => {
    const ofNodes = problems.filter((other) => other.nodes.some((node) => nodes.includes(node)));
    return ofNodes.find(({ found }) => found.cause?.error === error && found.cause.source !== undefined)?.found.cause
      ?.source;
  };

  return problems.map((problem) => {
    const { cause } = problem.found;
    if (cause === undefined) return { ...problem, cause };

    const source = cause.source ?? findSource(cause.error, problem.nodes) ?? problem.subject;
    return { ...problem, cause: formatCause({ ...cause, source }) };
  });
}

/** Turns the results of the checks into what commands, alarms, metrics and the console report. */
export function toAssessment(run: CheckRun): Assessment {
  const { now, results, skipped, recovery, maintenance = [], audits = [], retired = [], setup = PLAIN_SETUP } = run;

  const problems = listCheckProblems(relateFindings(results), listNodeNames(run));
  const { unchecked = [], checked = [] } = Object.groupBy(problems, ({ result, found }) =>
    isUnchecked(result.check, found) ? 'unchecked' : 'checked',
  );

  const findings = omitRepeatedProblems(checked)
    .map((problem) => toHealthFinding(problem, setup))
    .sort((a, b) => rankFinding(a) - rankFinding(b));
  const notChecked = [...unchecked.map((problem) => toNotChecked(problem, setup)), ...skipped.map(toNotTried)];

  const facts = {
    recovery: recovery.map((each) => addDryRun(each, results)),
    ...(maintenance.length > 0 && { maintenance }),
    ...(audits.length > 0 && { audits }),
    ...(retired.length > 0 && { retired: [...retired] }),
    findings,
    notChecked,
  };
  return { checkedAt: now.toISOString(), ...judgeNetwork(facts), ...facts };
}

function addDryRun(recovery: Recovery, results: readonly CheckResult[]): Recovery {
  const findings = results.flatMap(({ subject, findings }) => (subject === recovery.node ? findings : []));
  const { dryRun } = findings.find((each) => each.dryRun !== undefined) ?? {};
  return dryRun === undefined ? recovery : { ...recovery, dryRun };
}

/** Leaves out a repeated error, as of a vault that fails every check, and what an earlier check has reported. */
function omitRepeatedProblems(problems: readonly CheckProblem[]): CheckProblem[] {
  const reporters = new Map<string, CheckResult>();

  return problems.filter(({ result, subject, found }) => {
    const key = `${subject} ${found.occurrence ?? found.problem} ${omitCallDetails(found.text, found.thrown)}`;
    const reporter = reporters.get(key);
    if (reporter === undefined) reporters.set(key, result);

    return reporter === undefined || (reporter === result && found.thrown === undefined);
  });
}

const listNodeNames = ({ recovery, retired = [] }: CheckRun): string[] => [
  ...recovery.map(({ node }) => node),
  ...retired,
];

/**
 * A node or service that cannot be asked from here says nothing about the backups. Only an unreadable vault is a problem
 * in itself.
 */
export const isUnchecked = ({ needs }: CheckInfo, { level, alarm, error, isSkipped }: ProblemFinding): boolean =>
  isSkipped ?? (needs !== 'vault' && (error !== undefined || (level === 'unknown' && alarm === undefined)));

const rankFinding = ({ severity, level }: HealthFinding): number =>
  WORST_STATE_FIRST.length * Level.options.indexOf(level) + WORST_STATE_FIRST.indexOf(severity);

export function toHealthFinding({ result, found, subject, nodes, cause }: CheckProblem, setup: Setup): HealthFinding {
  const { level, problem, text, occurrence, remedy, error, waits } = found;
  const alarm = getAlarm(result.check, found);

  return {
    id: result.check.id,
    subject,
    severity: error === undefined ? level : 'unknown',
    level: alarm === undefined || waits !== undefined ? 'show' : ALARMS[alarm].level,
    message: text,
    problem,
    nodes,
    ...(cause !== undefined && { cause }),
    code: occurrence ?? problem,
    ...(occurrence !== undefined && { occurrence }),
    ...(remedy !== undefined && renderRemedy(remedy, setup)),
    ...(alarm !== undefined && { alarm, runbook: getRunbookPath(alarm) }),
    ...(waits !== undefined && { waits }),
    checkedAt: result.checkedAt.toISOString(),
  };
}

const toNotChecked = ({ result, found, nodes, cause }: CheckProblem, setup: Setup): NotChecked => ({
  id: result.check.id,
  title: result.check.title,
  subject: result.subject,
  reason: found.text,
  problem: found.problem,
  nodes,
  ...(cause !== undefined && { cause }),
  ...(found.remedy !== undefined && { remedy: renderRemedy(found.remedy, setup).remedy }),
  ...(found.hasFailed === true && { hasFailed: true }),
});

const toNotTried = ({ id, title, needs }: CheckInfo): NotChecked => ({
  id,
  title,
  reason: NEEDS[needs],
  problem: `NEEDS_${needs.toUpperCase()}`,
  nodes: [],
});
