import type { Json } from '../parsing/json.ts';
import { addSubject, omitSubject } from '../text/subject.ts';
import type { Assessment, HealthFinding, NotChecked, State } from './findings.ts';
import { compareStates, getFindingState, getNotCheckedState, listNodesWithReason } from './verdict.ts';

/** One finding or skipped check, in the form that both have in a list of problems. */
export interface Symptom
  extends Pick<HealthFinding, 'subject' | 'problem' | 'nodes' | 'cause' | 'message' | 'remedy'>,
    Partial<Pick<HealthFinding, 'level' | 'alarm' | 'waits' | 'runbook'>> {
  readonly actions?: Json<typeof HealthFinding>['actions'];
  readonly state: State;
  /** The title of the check, if the problem has kept it from running. */
  readonly preventedCheck?: string | undefined;
}

/** What a reader sees as one problem: all symptoms of one cause, or the same symptom on several nodes. */
export interface Problem<S extends Symptom = Symptom> {
  /** The symptom whose message and remedy stand for all, with the worst state among them. */
  readonly main: S;
  readonly others: readonly S[];
  /** The nodes that it concerns. If there are none, its subjects. */
  readonly names: readonly string[];
  /** The titles of the checks that it has kept from running. */
  readonly preventedChecks: readonly string[];
}

/** Lists the problems of an assessment, worst first. */
export const listProblems = (assessment: Json<typeof Assessment>): Problem[] => groupSymptoms(listSymptoms(assessment));

/** Lists the problems of these nodes or members, worst first, without what the same causes do to others. */
export function listProblemsOf(assessment: Json<typeof Assessment>, subjects: readonly string[]): Problem[] {
  const concernsSubjects = ({ subject, nodes }: Symptom) => [subject, ...nodes].some((name) => subjects.includes(name));
  return groupSymptoms(listSymptoms(assessment).filter(concernsSubjects));
}

function listSymptoms(assessment: Json<typeof Assessment>): Symptom[] {
  const stopped = ['SCHEDULER_STOPPED', 'SCHEDULER_SILENT'].flatMap((each) => listNodesWithReason(assessment, each));
  const unscheduled = listNodesWithReason(assessment, 'NO_SCHEDULER').filter((node) => !stopped.includes(node));

  return [
    ...assessment.findings.map(toSymptom),
    ...unscheduled.map(toSchedulerSymptom),
    ...assessment.notChecked.flatMap(toSkippedSymptoms),
  ];
}

export const toSymptom = (finding: Json<typeof HealthFinding>): Symptom => ({
  ...finding,
  state: getFindingState(finding),
});

const toSchedulerSymptom = (node: string): Symptom => ({
  state: 'warn',
  subject: node,
  problem: 'NO_SCHEDULER',
  nodes: [node],
  message: `${node}: no scheduler seems to be running`,
  remedy: 'Check that `ledgerhold serve`, its timer or the stack’s schedule runs.',
});

/** A check without a subject was not meant to run, so it is not a problem. */
function toSkippedSymptoms({ subject, title, reason, ...fields }: NotChecked): Symptom[] {
  const state = getNotCheckedState(fields);
  return subject === undefined ? [] : [{ ...fields, state, subject, message: reason, preventedCheck: title }];
}

/** Reports each cause once. Problems of one state stay in the order of their symptoms. */
export function groupSymptoms<S extends Symptom>(symptoms: readonly S[]): Problem<S>[] {
  const groups = Map.groupBy(symptoms.toSorted(compareStates), getGroupKey);

  return [...groups.values()].flatMap((group) => {
    const sorted = group.toSorted((a, b) => compareStates(a, b) || rankAsExplanation(a) - rankAsExplanation(b));
    const [worst] = sorted;
    if (worst === undefined) return [];

    // A check that could not run is only an effect, even if it makes the state worse than its cause does.
    const isEffect = worst.preventedCheck !== undefined;
    const explanation = (isEffect ? sorted.find((each) => rankAsExplanation(each) <= 1) : undefined) ?? worst;
    const main = { ...explanation, state: worst.state };
    const others = sorted.filter((each) => each !== explanation);

    const names = group.flatMap(({ nodes, subject }) => (nodes.length === 0 ? subject : nodes));
    // Without a cause, the message itself says what was left out.
    const preventedChecks = main.cause === undefined ? [] : group.flatMap(({ preventedCheck }) => preventedCheck ?? []);
    return { main, others, names: [...new Set(names)], preventedChecks: [...new Set(preventedChecks)] };
  });
}

/** The symptom with the lowest rank explains its cause best, and has the most complete remedy. */
function rankAsExplanation({ preventedCheck, problem }: Symptom): number {
  if (problem === 'FILE_DAMAGED') return 0;
  if (problem === 'NOT_RESTORABLE' || problem === 'DATABASE_UNREAD') return 3;
  return preventedCheck === undefined ? 1 : 2;
}

/** These problems are the same on every node that has them, although each message names its own node. */
const UNIFORM_PROBLEMS: readonly string[] = ['NO_BACKUP'];

function getGroupKey({ cause, problem, state, level, alarm, waits, subject, message }: Symptom): string {
  if (cause !== undefined) return cause;

  const details = UNIFORM_PROBLEMS.includes(problem) ? '' : omitSubject(message, subject);
  return JSON.stringify([problem, state, level, alarm, waits, details]);
}

/** One sentence that names the problem's nodes. `formatNames` may abbreviate a long list. */
export function describeProblem(
  { main, names }: Problem,
  formatNames: (names: readonly string[]) => string = (all) => all.join(', '),
): string {
  const { subject, message, nodes, problem } = main;
  const isSubjectANode = nodes.includes(subject);
  if (names.length === 1) return isSubjectANode ? addSubject(message, subject) : message;

  if (UNIFORM_PROBLEMS.includes(problem)) return `${message} (this applies to ${formatNames(names)})`;
  const hasOwnNames = !isSubjectANode && nodes.length === names.length;
  return hasOwnNames ? message : `${formatNames(names)}: ${omitSubject(message, subject)}`;
}
