import { Duration } from 'aws-cdk-lib';
import { type IChainable, type StateMachine, Succeed, Wait, WaitTime } from 'aws-cdk-lib/aws-stepfunctions';
import { Construct } from 'constructs';
import { SnapshotsUnavailable } from '../../src/core/snapshots/janitor.ts';
import { RdsUnavailable } from '../../src/core/snapshots/rds.ts';
import type { OutputsOf } from '../../src/core/step.ts';
import { isTrue, pathOf, state } from '../state-ref.ts';
import { PATIENTLY, SHORTLY, tracedStateMachine, whether } from '../workflow-parts.ts';
import type { CopySnapshots } from './copy-snapshots.ts';
import type { CopyVault } from './copy-vault.ts';

export interface SecondVaultSteps {
  readonly copyVault: CopyVault;
  readonly copySnapshots: CopySnapshots;
}

const { copyVault, copySnapshots } = state<OutputsOf<SecondVaultSteps[keyof SecondVaultSteps]['step']>>();

/** It starts every hour and can be stopped at any time, so it ends when the next one begins. */
const LONGEST_RUN = Duration.hours(1);

/**
 * Copies objects until the second vault has all of them, then looks at the copies of snapshots until none is missing,
 * or the rest is in time. It succeeds only then, because an alarm counts its successes.
 */
export class SecondVaultWorkflow extends Construct {
  readonly stateMachine: StateMachine;

  constructor(scope: Construct, id: string, steps: SecondVaultSteps) {
    super(scope, id);
    this.stateMachine = tracedStateMachine(this, {
      flow: flow(this, steps),
      steps: [steps.copyVault, steps.copySnapshots],
      timeout: LONGEST_RUN,
    });
  }
}

function states(scope: Construct, steps: SecondVaultSteps) {
  const { snapshots, lookUntil } = copyVault;
  return {
    copy: steps.copyVault.task('Copy what is lacking', { input: {}, retries: [SHORTLY] }),
    isItAll: whether(scope, 'Is that all?', isTrue(copyVault.done)),
    bring: steps.copySnapshots.task('Bring the snapshots further', {
      input: { snapshots, lookUntil },
      retries: [SHORTLY, { ...PATIENTLY, on: [RdsUnavailable, SnapshotsUnavailable] }],
    }),
    areTheyThere: whether(scope, 'Is nothing to be waited for?', isTrue(copySnapshots.done)),
    wait: new Wait(scope, 'Wait', { time: WaitTime.secondsPath(pathOf(copySnapshots.waitSeconds)) }),
    done: new Succeed(scope, 'Done'),
  };
}

function flow(scope: Construct, steps: SecondVaultSteps): IChainable {
  const { copy, isItAll, bring, areTheyThere, wait, done } = states(scope, steps);
  const snapshots = bring.next(areTheyThere(done, wait.next(bring)));
  return copy.next(isItAll(snapshots, copy));
}
