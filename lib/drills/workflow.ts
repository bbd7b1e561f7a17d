import { Duration } from 'aws-cdk-lib';
import { Choice, type IChainable, Succeed } from 'aws-cdk-lib/aws-stepfunctions';
import type { Construct } from 'constructs';
import { MAX_DRILL_HOURS, MAX_RESTORE_HOURS } from '#core/drills/copies.ts';
import type { OpenedComponent } from '#core/drills/opened.ts';
import { CopyBusy } from '#core/drills/ports.ts';
import type { ComponentName, NodeName } from '#core/names.ts';
import type { OutputsOf } from '#core/step.ts';
import type { DrillRequest } from '#lambdas/drill-begin/contract.ts';
import { buildEqualsCondition, buildIsTrueCondition, createStateRefs, executionId } from '../steps/state-ref.ts';
import {
  buildCatchAllProps,
  createFailStates,
  createMapState,
  createWait,
  type Failure,
  KMS_RETRY,
  RDS_RETRY,
  VAULT_RETRY,
  Workflow,
} from '../steps/workflow-parts.ts';
import type { DrillSteps } from './steps.ts';

type CalledStep = DrillSteps['all'][number]['step'];

const { asked } = createStateRefs<{ readonly asked: DrillRequest }>();
const { drillBegin, drillClean, drillRestore } = createStateRefs<OutputsOf<CalledStep>>();
const { opened } = createStateRefs<{ readonly opened: OpenedComponent[] }>();

/** JSONPath references into the state of one Map iteration, which reads and verifies one component's files. */
const fileState = createStateRefs<{
  readonly node: NodeName;
  readonly seq: number;
  readonly component: ComponentName;
  readonly failure: Failure;
}>();

/** Outlasts the time for a restore. After that time the step records that the copy stayed busy, and does not throw. */
const BUSY_RETRY = {
  on: [CopyBusy],
  interval: Duration.minutes(3),
  backoffRate: 1,
  maxAttempts: MAX_RESTORE_HOURS * 20 + 1,
  steady: true,
} as const;

/** Files that are read at the same time, each by its own Lambda. */
const FILE_CONCURRENCY = 8;

/**
 * Opens the files of one of a node's sets, restores its snapshots into the isolated network, checks both, and removes
 * the copies. Each run first removes any leftovers of earlier runs, even if no drill is due.
 */
export const createDrillWorkflow = (scope: Construct, steps: DrillSteps, stateMachineName: string): Workflow =>
  new Workflow(scope, 'Workflow', {
    buildFlow: (own) => buildDrillFlow(own, steps),
    steps: steps.all,
    timeout: Duration.hours(MAX_DRILL_HOURS),
    stateMachineName,
  });

/** Opens the set's files in the vault. A failure goes into the drill's record, and does not stop the drill. */
function buildOpenArtifactsMapState(scope: Construct, { open }: DrillSteps) {
  const { node, seq, component, failure } = fileState;
  const task = open.task('DecryptFiles', { input: { node, seq, component }, retries: [VAULT_RETRY, KMS_RETRY] });
  task.addCatch(new Succeed(scope, 'DecryptionFailed'), buildCatchAllProps(failure));
  return createMapState(scope, 'ForEachComponent', {
    items: drillBegin.files,
    as: 'component',
    and: { node: asked.node, seq: drillBegin.seq },
    maxConcurrency: FILE_CONCURRENCY,
    body: task,
    results: opened,
  });
}

function buildDrillFlow(scope: Construct, steps: DrillSteps): IChainable {
  const { begin, clean, restore, check } = steps;
  const { node } = asked;
  const { seq, began, isOlder, failures } = drillBegin;
  const done = new Succeed(scope, 'Done');
  /** Repeats the cleanup step until no copy is left. */
  const buildCleanupLoop = (phaseLabel: string, next: IChainable) => {
    const task = clean.task(`RemoveCopies${phaseLabel}`, { input: { node }, retries: [RDS_RETRY] });
    const isClean = new Choice(scope, `IsClean${phaseLabel}`)
      .when(buildIsTrueCondition(drillClean.done), next)
      .otherwise(createWait(scope, `Wait${phaseLabel}`, drillClean.waitSeconds).next(task));
    return task.next(isClean);
  };
  const isRecorded = new Choice(scope, 'IsResultRecorded')
    .when(buildEqualsCondition(failures.record.Error, ''), done)
    .otherwise(createFailStates(scope, failures.record));
  const after = buildCleanupLoop('AfterTest', isRecorded);

  const record = check.task('CheckAndRecordResult', {
    input: { node, seq, began, isOlder, opened, failure: failures.restore },
    retries: [VAULT_RETRY, KMS_RETRY, RDS_RETRY, BUSY_RETRY],
  });
  record.addCatch(after, buildCatchAllProps(failures.record));

  const restoreTask = restore.task('Restore', { input: { node, seq, began }, retries: [VAULT_RETRY, RDS_RETRY] });
  restoreTask.addCatch(record, buildCatchAllProps(failures.restore));
  const isRestored = new Choice(scope, 'IsRestoreDone')
    .when(buildIsTrueCondition(drillRestore.done), record.next(after))
    .otherwise(createWait(scope, 'WaitForRestore', drillRestore.waitSeconds).next(restoreTask));
  const drill = buildOpenArtifactsMapState(scope, steps).next(restoreTask).next(isRestored);
  const isDue = new Choice(scope, 'IsTestDue').when(buildIsTrueCondition(drillBegin.wanted), drill).otherwise(done);
  return begin
    .task('PlanRestoreTest', { input: { asked, holder: executionId }, retries: [VAULT_RETRY, KMS_RETRY] })
    .next(buildCleanupLoop('BeforeTest', isDue));
}
