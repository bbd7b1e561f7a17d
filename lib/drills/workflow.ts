import { Duration } from 'aws-cdk-lib';
import { type IChainable, type StateMachine, Succeed, Wait, WaitTime } from 'aws-cdk-lib/aws-stepfunctions';
import { Construct } from 'constructs';
import type { AskedDrill } from '../../lambdas/drill-begin/contract.ts';
import { LONGEST_DRILL_HOURS } from '../../src/core/drills/copies.ts';
import type { OpenedComponent } from '../../src/core/drills/opened.ts';
import type { ComponentName, NodeName } from '../../src/core/names.ts';
import type { OutputsOf } from '../../src/core/step.ts';
import { equals, executionId, isTrue, pathOf, state } from '../state-ref.ts';
import {
  type Failure,
  failed,
  forEach,
  into,
  PATIENTLY,
  SHORTLY,
  tracedStateMachine,
  UNTHROTTLED,
  whether,
} from '../workflow-parts.ts';
import type { DrillSteps } from './steps.ts';

type CalledStep = DrillSteps['all'][number]['step'];

const { asked } = state<{ readonly asked: AskedDrill }>();
const { drillBegin, drillClean, drillRestore } = state<OutputsOf<CalledStep>>();
const { opened } = state<{ readonly opened: OpenedComponent[] }>();

/** The state of one component whose files are opened. */
const ofFile = state<{
  readonly node: NodeName;
  readonly seq: number;
  readonly component: ComponentName;
  readonly failure: Failure;
}>();

/** Files that are read at the same time, each by its own Lambda. */
const FILES_AT_ONCE = 8;

/**
 * Opens the files of a node's newest set, restores its snapshots into the isolated network, checks both, and removes everything. Each run begins by removing
 * what an earlier one has left, also if no drill is due.
 */
export class DrillWorkflow extends Construct {
  readonly stateMachine: StateMachine;

  constructor(scope: Construct, id: string, steps: DrillSteps, stateMachineName?: string) {
    super(scope, id);
    const [flow, timeout] = [flowOf(this, steps), Duration.hours(LONGEST_DRILL_HOURS)];
    this.stateMachine = tracedStateMachine(this, { flow, steps: steps.all, timeout, stateMachineName });
  }
}

/** Opens the set's files in the vault. What goes wrong there is in the record, and does not end the drill. */
function openingOf(scope: Construct, { open }: DrillSteps) {
  const { node, seq, component, failure } = ofFile;
  const task = open.task('Open its files', { input: { node, seq, component }, retries: [SHORTLY, UNTHROTTLED] });
  task.addCatch(new Succeed(scope, 'They were not opened'), into(failure));
  return forEach(scope, 'Component by component', {
    ...{ items: drillBegin.files, as: 'component', and: { node: asked.node, seq: drillBegin.seq } },
    ...{ atOnce: FILES_AT_ONCE, body: task, results: opened },
  });
}

function flowOf(scope: Construct, steps: DrillSteps): IChainable {
  const { begin, clean, restore, check } = steps;
  const { node } = asked;
  const { seq, began, failures } = drillBegin;
  const done = new Succeed(scope, 'Done');
  /** Calls the step until nothing is left. */
  const sweep = (when: string, next: IChainable) => {
    const task = clean.task(`Remove copies ${when}`, { input: { node }, retries: [PATIENTLY] });
    const wait = new Wait(scope, `Wait ${when}`, { time: WaitTime.secondsPath(pathOf(drillClean.waitSeconds)) });
    return task.next(whether(scope, `Is nothing left ${when}?`, isTrue(drillClean.done))(next, wait.next(task)));
  };
  const wasRecorded = whether(scope, 'Is it recorded?', equals(failures.record.Error, ''));
  const after = sweep('afterwards', wasRecorded(done, failed(scope, failures.record)));

  const record = check.task('Check and record', {
    input: { node, seq, began, opened, failure: failures.restore },
    retries: [SHORTLY, UNTHROTTLED, PATIENTLY],
  });
  record.addCatch(after, into(failures.record));

  const bring = restore.task('Restore', { input: { node, seq, began }, retries: [SHORTLY, PATIENTLY] });
  bring.addCatch(record, into(failures.restore));
  const wait = new Wait(scope, 'Wait for the copies', {
    time: WaitTime.secondsPath(pathOf(drillRestore.waitSeconds)),
  });
  const restored = whether(scope, 'Are they available?', isTrue(drillRestore.done));
  const drill = openingOf(scope, steps).next(bring.next(restored(record.next(after), wait.next(bring))));

  const isWanted = whether(scope, 'Is a drill wanted?', isTrue(drillBegin.wanted));
  return begin
    .task('Look what is due', { input: { asked, holder: executionId }, retries: [SHORTLY, UNTHROTTLED] })
    .next(sweep('before', isWanted(drill, done)));
}
