import { setTimeout as sleep } from 'node:timers/promises';
import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda';
import { RDSClient } from '@aws-sdk/client-rds';
import { fetchInstance } from '#aws/snapshots/describe.ts';
import type { ToyRequest, ToyState } from '#bin/toy-ledger/validator.ts';
import { SOURCE_MARGIN_SECONDS } from '#core/restore/points.ts';
import type { WorkflowReport } from '#core/restore/workflow.ts';
import { TRIAL_VALIDATOR } from '#lib/trial/names.ts';
import { waitFor } from '../emulator/poll.ts';
import { DemoStepFailed } from './errors.ts';
import { shortenDigests } from './evidence.ts';
import type { Target } from './target.ts';
import type { RunWorkflow } from './workflow.ts';

/** Calls the Lambda that plays the validator. `run` does not wait, and resolves to no state. */
export type ToyValidator = (request: ToyRequest) => Promise<Partial<ToyState>>;

export function openToyValidator({ connection, signal }: Target, FunctionName: string): ToyValidator {
  const lambda = new LambdaClient(connection);
  return async (request) => {
    const InvocationType = request.action === 'run' ? 'Event' : 'RequestResponse';
    const command = new InvokeCommand({ FunctionName, InvocationType, Payload: JSON.stringify(request) });
    const { FunctionError, Payload } = await lambda.send(command, { abortSignal: signal });
    const answer = Payload?.transformToString();
    if (FunctionError !== undefined) throw new DemoStepFailed(`the toy validator failed: ${answer}`);
    return answer ? JSON.parse(answer) : {};
  };
}

const START_STEP = `start-${TRIAL_VALIDATOR}`;
/** The toy has got no package or key since its backup. No other step is confirmed. */
const ADDITIONS_STEP = `additions-${TRIAL_VALIDATOR}`;
const RUN_SECONDS = 120;

export interface DeployedTrial {
  readonly toy: ToyValidator;
  readonly workflow: RunWorkflow;
  /** The validator's RDS instances. */
  readonly instances: readonly string[];
  /** When its backup ended, in milliseconds since 1970. */
  readonly backedUpAt: number;
}

/** Destroys the participant's data, and recovers the node from its transaction logs with the recovery workflow. */
export async function loseAndRecover(target: Target, trial: DeployedTrial): Promise<void> {
  const { report, announce, signal } = target;
  const { toy, workflow } = trial;
  // The app goes back further than its participant, and should not go back behind the backup.
  await sleep(Math.max(0, trial.backedUpAt + SOURCE_MARGIN_SECONDS * 1000 - Date.now()), undefined, { signal });
  const { offset: backedUp = 0 } = await toy({ action: 'read' });
  const { offset: lost = 0, at = '' } = await toy({ action: 'destroy' });
  if (lost <= backedUp) throw new DemoStepFailed('the validator has committed nothing since its backup');
  report('data loss', `dropped the participant’s tables at ledger offset ${lost}`);

  announce?.('recovering the validator, for about an hour');
  await waitUntilLogged(target, trial.instances, Date.parse(at));
  let result = await workflow({ node: TRIAL_VALIDATOR, at });
  result = await workflow(requireNextInput(result));
  if (result.message.includes(ADDITIONS_STEP)) result = await workflow(requireNextInput(result));
  if (!waitsForStart(result))
    throw new DemoStepFailed(`the recovery does not wait for the start: ${JSON.stringify(result)}`);
  const { offset: restored } = await toy({ action: 'read' });
  if (restored !== lost) throw new DemoStepFailed(`the restored ledger offset is ${restored}, not ${lost}`);

  await toy({ action: 'run', seconds: RUN_SECONDS });
  // A failed call shows as a node that has stopped.
  const keepRunning = () => void toy({ action: 'run', seconds: RUN_SECONDS }).catch(() => {});
  using _ = setInterval(keepRunning, (RUN_SECONDS / 2) * 1000);
  const continueOnce = async () => {
    result = await workflow(requireNextInput(result));
    return waitsForStart(result) ? undefined : result;
  };
  const ended = await waitFor('the validator’s start', continueOnce, signal);
  if (ended.status !== 'RECOVERED') throw new DemoStepFailed(ended.message);
  report('recovery', `the workflow restored offset ${restored} from the log, as on-call`, describeReport(ended));
}

function describeReport(report: WorkflowReport): string[] {
  const { status, message, outcome, lost = [], unchecked = [], warnings = [], instructions } = report;
  const formatList = (items: readonly string[]): string => items.join(', ') || 'nothing';
  return [
    `${status}: ${message}`,
    `outcome: ${outcome}; lost: ${formatList(lost)}; unchecked: ${formatList(unchecked.map(({ id }) => id))}`,
    ...[...warnings, ...instructions].map((text) => `- ${shortenDigests(text)}`),
  ];
}

const waitsForStart = ({ status, message }: WorkflowReport): boolean =>
  status === 'WAITING' && message.includes(START_STEP);

/** The probe must make every other check. */
function requireNextInput({ next, message, instructions }: WorkflowReport): object {
  if (next !== undefined && (next.done ?? []).every((step) => step === ADDITIONS_STEP)) return next;
  throw new DemoStepFailed([message, ...instructions].join(' '));
}

/** A new instance has no log that can be restored until its first automated backup has ended. */
const LOG_WAIT_MINUTES = 45;

/** RDS stores its logs every five minutes, and restores only to whole seconds before their end. */
async function waitUntilLogged(
  { connection, signal }: Target,
  instances: readonly string[],
  time: number,
): Promise<void> {
  const rds = new RDSClient(connection);
  for (const id of instances) {
    const findLogged = async () => {
      await sleep(1000, undefined, { signal });
      return Number((await fetchInstance(rds, id))?.LatestRestorableTime) > time + 2000 || undefined;
    };
    await waitFor(`the transaction log of ${id}`, findLogged, signal, LOG_WAIT_MINUTES);
  }
}
