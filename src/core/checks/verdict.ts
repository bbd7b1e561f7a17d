import type { Assessment, HealthFinding, NodeVerdict, NotChecked, Recovery, State } from './findings.ts';

export const WORST_STATE_FIRST: readonly State[] = ['fail', 'unknown', 'warn', 'ok'];

/** Whether a person must act. */
export const isUrgent = (state: State): boolean => state === 'fail' || state === 'unknown';

export const compareStates = (a: { readonly state: State }, b: { readonly state: State }): number =>
  WORST_STATE_FIRST.indexOf(a.state) - WORST_STATE_FIRST.indexOf(b.state);

type Verdict = Pick<Assessment, 'needsAttention' | 'state' | 'nodes'>;
type Facts = Pick<Assessment, 'recovery' | 'maintenance' | 'retired' | 'findings' | 'notChecked'>;

interface Reason {
  readonly state: State;
  readonly problem: string;
}

/** Every alarm needs a person: also that of a warning, and one that waits. */
export function getFindingState({ alarm, severity }: Pick<HealthFinding, 'alarm' | 'severity'>): State {
  if (alarm === undefined) return 'warn';

  const isUndecided = severity === 'unknown' || (severity === 'warn' && alarm === 'CHECK_FAILED');
  return isUndecided ? 'unknown' : 'fail';
}

/** A check that this machine need not be able to run, as of a database in another network, only warns. */
export const getNotCheckedState = ({ hasFailed }: Pick<NotChecked, 'hasFailed'>): State =>
  hasFailed === true ? 'unknown' : 'warn';

/** Judges the network and each of its nodes. Every view prints this verdict, and has no rules of its own. */
export function judgeNetwork(facts: Facts): Verdict {
  const nodes = facts.recovery.map((recovery) => judgeNode(recovery, facts)).sort(compareStates);

  const states = [...nodes.map(({ state }) => state), ...facts.findings.map(getFindingState)];
  states.push(...facts.notChecked.filter(({ subject }) => subject !== undefined).map(getNotCheckedState));
  if (nodes.length === 0) states.push('warn');

  const state = WORST_STATE_FIRST.find((each) => states.includes(each)) ?? 'ok';
  return { needsAttention: isUrgent(state), state, nodes };
}

function judgeNode(recovery: Recovery, facts: Facts): NodeVerdict {
  const { node } = recovery;
  const findings = facts.findings.filter(({ nodes }) => nodes.includes(node));
  const notChecked = facts.notChecked.filter(({ nodes }) => nodes.includes(node));

  const reasons: Reason[] = [
    ...judgeRestorability(recovery, facts),
    ...findings.map((finding) => ({ state: getFindingState(finding), problem: finding.problem })),
    ...notChecked.map((each) => ({ state: getNotCheckedState(each), problem: each.problem })),
    ...listRecoveryWarnings(recovery, facts).map(toWarning),
  ].sort(compareStates);

  const state = reasons[0]?.state ?? 'ok';
  return {
    node,
    state,
    reasons: [...new Set(reasons.map(({ problem }) => problem))],
    isConfirmed: state === 'ok' && hasCompleteEvidence(recovery),
  };
}

const toWarning = (problem: string): Reason => ({ state: 'warn', problem });

function judgeRestorability(recovery: Recovery, facts: Facts): Reason[] {
  if (recovery.restorable === 'yes') return [];

  const isUnknown = recovery.restorable === 'unknown';
  const problem = isUnknown ? 'RESTORABILITY_UNKNOWN' : 'NOT_RESTORABLE';
  if (!mustBeRestorable(recovery, facts)) return [toWarning(problem)];
  return [{ state: isUnknown ? 'unknown' : 'fail', problem }];
}

/** Without a config, only a retired node is known to have no schedule on purpose. */
function mustBeRestorable({ node, maxLossSeconds }: Recovery, facts: Facts): boolean {
  const { recovery, retired = [] } = facts;
  const hasActiveNode = recovery.some((each) => !retired.includes(each.node));
  if (hasActiveNode && retired.includes(node)) return false;

  return lacksConfig(facts) || maxLossSeconds !== undefined;
}

const lacksConfig = ({ notChecked }: Facts): boolean => notChecked.some(({ problem }) => problem === 'NEEDS_CONFIG');

function listRecoveryWarnings(recovery: Recovery, facts: Facts): string[] {
  const { node, maxLossSeconds, nextRunAt, copied } = recovery;
  const isScheduled = maxLossSeconds !== undefined;
  const isRetired = facts.retired?.includes(node) === true;
  const isInMaintenance = facts.maintenance?.some((each) => each.node === node) === true;
  const lacksEvidence = listEvidence(recovery).some(({ state, isImpossible }) => state !== 'good' && !isImpossible);

  const warnings: string[] = [];
  if (isRetired || (!isScheduled && !lacksConfig(facts))) warnings.push('SCHEDULE_OFF');
  if (isScheduled && nextRunAt === undefined && !isInMaintenance) warnings.push('NO_SCHEDULER');
  if (recovery.restorable === 'yes' && isOverLossLimit(recovery)) warnings.push('LOSS_OVER_LIMIT');
  if (lacksEvidence || copied?.state === 'bad') warnings.push('UNCONFIRMED');
  return warnings;
}

export const isOverLossLimit = ({ lossSeconds = Infinity, maxLossSeconds = Infinity }: Recovery): boolean =>
  lossSeconds > maxLossSeconds;

const listEvidence = ({ read, restoreTested, keyConfirmed }: Recovery) =>
  [read, restoreTested, keyConfirmed].filter((each) => each !== undefined);

function hasCompleteEvidence(recovery: Recovery): boolean {
  const isLossKnown = recovery.lossSeconds !== undefined && recovery.isLossUnknown !== true;
  return isLossKnown && listEvidence(recovery).every(({ state }) => state === 'good');
}

export const getNodeState = ({ nodes }: Pick<Assessment, 'nodes'>, name: string): State =>
  nodes.find(({ node }) => node === name)?.state ?? 'unknown';

/** The names of the nodes whose verdict has this reason. */
export const listNodesWithReason = ({ nodes }: Pick<Assessment, 'nodes'>, reason: string): string[] =>
  nodes.filter(({ reasons }) => reasons.includes(reason)).map(({ node }) => node);

/** The nodes that get no backups until a recovery has ended. */
export function listPausedNodes(assessment: Pick<Assessment, 'nodes'>): string[] {
  return ['RestoreUnfinished', 'FILL_UNFINISHED'].flatMap((reason) => listNodesWithReason(assessment, reason));
}
