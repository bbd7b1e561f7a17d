import { setTimeout } from 'node:timers/promises';
import { DescribeTasksCommand, type ECSClient, type Task } from '@aws-sdk/client-ecs';
import * as z from 'zod';
import {
  DumpFailed,
  DumpOrder,
  type DumpRef,
  type DumpResult,
  DumpTaskSilent,
  DumpTaskStopped,
  DumpTaskUnknown,
  HEARTBEAT_TIMEOUT_SECONDS,
} from '#core/aws/dump-task.ts';
import { Instant } from '#core/names.ts';
import type { Clock } from '#core/ports.ts';
import { type Artifact, type Captured, CaptureFailed } from '#core/sets/receipts.ts';
import { getPollIntervalSeconds } from '#core/snapshots/rds.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { Vault } from '#core/vault.ts';
import { DumpGaveWay, TableChanged } from '#io/postgres/errors.ts';
import { getAttemptPrefix } from '#vault/layout/layout.ts';
import { readDumpResult, readNewestHeartbeat } from '#vault/sets/dump-records.ts';
import { readDenial } from '../clients/read-denial.ts';
import type { CaptureTracker } from './deployed-source.ts';
import { callEcs, createNoCapacityError, isCapacityFailure } from './ecs-errors.ts';

/** Identifies a running dump. The state machine passes it from step to step. */
const DumpHandle = z.strictObject({
  /** `cluster` and `task` are ARNs. */
  cluster: z.string(),
  task: z.string(),
  startedAt: Instant,
  of: DumpOrder.pick({ network: true, node: true, slot: true, fence: true, component: true }),
});
export type DumpHandle = z.input<typeof DumpHandle>;
type Handle = z.infer<typeof DumpHandle>;

export interface DumpTrackerPorts {
  readonly ecs: Pick<ECSClient, 'send'>;
  readonly vault: Vault;
  readonly clock: Clock;
}

/**
 * ECS may not know a task yet: "the result of an API command you run … might not be immediately visible to all subsequent
 * commands", for "up to five minutes" (RunTask, ECS API reference).
 */
const TASK_VISIBLE_AFTER_SECONDS = 300;

/** The pause between status checks within one `poll` call. */
const POLL_INTERVAL_SECONDS = 2;

/** Polls and finishes dump tasks. Checks the vault before ECS, because the result outlives ECS's record of the task. */
export function createDumpTracker(ports: DumpTrackerPorts): CaptureTracker {
  return {
    poll: async (text, waitSeconds) => {
      const handle = parseDumpHandle(text);
      for (let waited = 0; ; waited += POLL_INTERVAL_SECONDS) {
        const seen = await pollDumpProgress(handle, ports);
        if (seen.ended || waited >= waitSeconds) return seen;
        await setTimeout(POLL_INTERVAL_SECONDS * 1000);
      }
    },
    finish: async (text) => {
      const { of } = parseDumpHandle(text);
      const result = await readDumpResult(ports.vault, of);
      if (result === undefined)
        throw new CaptureFailed(
          `the dump of ${of.component} of ${of.node} has left no result`,
          'Run the whole backup again.',
        );
      const captured = requireSuccessfulCapture(of, result);
      for (const artifact of captured.artifacts) await assertArtifactStored(ports.vault, of, artifact);
      return captured;
    },
    // Nothing to verify: a dump task writes only to the vault, and those files were already checked.
    attest: async () => {},
  };
}

async function pollDumpProgress(handle: Handle, ports: DumpTrackerPorts) {
  const { of, task, startedAt } = handle;
  const result = await readDumpResult(ports.vault, of);
  if (result !== undefined) return toFinalProgressOrThrow(of, result);
  const described = await fetchEcsTask(handle, ports);
  if (described?.lastStatus === 'STOPPED') {
    // The task may have written its result since the read above.
    const late = await readDumpResult(ports.vault, of);
    if (late !== undefined) return toFinalProgressOrThrow(of, late);
    throw createTaskStoppedError(of, described);
  }
  const age = (ports.clock.now().getTime() - Date.parse(startedAt)) / 1000;
  const isYoung = described === undefined && age < TASK_VISIBLE_AFTER_SECONDS;
  if (!isYoung && !ACTIVE_TASK_STATES.includes(described?.lastStatus ?? ''))
    throw createTaskUnknownError(of, task, described?.lastStatus);
  const heartbeat = await readNewestHeartbeat(ports.vault, of);
  const seenAt = heartbeat?.seenAt ?? new Date(startedAt);
  const seconds = (ports.clock.now().getTime() - seenAt.getTime()) / 1000;
  if (seconds > HEARTBEAT_TIMEOUT_SECONDS) throw createHeartbeatTimeoutError(handle, seconds, heartbeat !== undefined);
  // Back off with age: polling every 30 s for hours would exceed an execution's limit of 25,000 history events.
  return { ended: false, progress: { bytes: heartbeat?.bytes ?? 0 }, lookAgainSeconds: getPollIntervalSeconds(age) };
}

function toFinalProgressOrThrow(dumpRef: DumpRef, result: DumpResult['outcome']) {
  const bytes = requireSuccessfulCapture(dumpRef, result).artifacts.reduce((sum, { plain }) => sum + plain.size, 0);
  return { ended: true, progress: { bytes } };
}

/** The states of a task before STOPPED, in order. */
const ACTIVE_TASK_STATES: readonly string[] = [
  'PROVISIONING',
  'PENDING',
  'ACTIVATING',
  'RUNNING',
  'DEACTIVATING',
  'STOPPING',
  'DEPROVISIONING',
];

async function fetchEcsTask({ cluster, task, of }: Handle, { ecs }: DumpTrackerPorts): Promise<Task | undefined> {
  const command = new DescribeTasksCommand({ cluster, tasks: [task] });
  const { tasks = [] } = await callEcs(`about the dump of ${of.component} of ${of.node}`, () => ecs.send(command));
  return tasks.find(({ taskArn }) => taskArn === task);
}

/** Uses a listing, because this role has no permission to read the file. */
async function assertArtifactStored(vault: Vault, dumpRef: DumpRef, { key, size }: Artifact): Promise<void> {
  if (!key.startsWith(`${getAttemptPrefix(dumpRef.node, dumpRef.slot, dumpRef.fence)}${dumpRef.component}.dump`))
    throw new CaptureFailed(
      `the result of ${dumpRef.component} names ${key}, which is not its own`,
      'Verify the vault, then run again.',
    );
  for await (const found of vault.list(key)) if (found.key === key && found.size === size) return;
  const remedy = 'Run the whole backup again, and find out who removes objects from the vault.';
  throw new CaptureFailed(
    `the dump of ${dumpRef.component} ended, but ${key} is not in the vault with ${size} bytes`,
    remedy,
  );
}

function requireSuccessfulCapture({ component, node }: DumpRef, result: DumpResult['outcome']): Captured {
  if (result.status === 'captured') return result.captured;
  const { name, message, remedy } = result;
  // The scheduler and the checks know these causes by their names.
  if (name === DumpGaveWay.name) throw new DumpGaveWay(message, remedy);
  if (name === TableChanged.name) throw new TableChanged(message, remedy);

  const failure = new DumpFailed(`the dump of ${component} of ${node} failed in its task: ${name}: ${message}`, remedy);
  const denial = readDenial(message);
  throw Object.assign(failure, denial && { denial });
}

function parseDumpHandle(handleJson: string): Handle {
  const handle = DumpHandle.safeParse(JSON.parse(handleJson));
  if (handle.success) return handle.data;
  const remedy = 'Run the whole backup again; states that you run by hand need the handle that the start returned.';
  throw new CaptureFailed('this is not the handle of a dump', remedy, { cause: handle.error });
}

function createTaskStoppedError({ component, node }: DumpRef, { containers, stoppedReason, stopCode, taskArn }: Task) {
  const container = containers?.[0];
  const why = [stopCode, stoppedReason, container?.reason].filter((each) => each !== undefined).join(': ');
  if (isCapacityFailure(stoppedReason ?? '')) return createNoCapacityError(component, why);
  const code = container?.exitCode === undefined ? 'before its program began' : `with exit code ${container.exitCode}`;
  return new DumpTaskStopped(
    `the task that dumps ${component} of ${node} ended ${code} and left no result: ${why || 'no reason given'}`,
    `See its log; code 137 is a kill, most often because memory ran out: give \`fargate\` more. The task was ${taskArn}.`,
  );
}

const createTaskUnknownError = ({ component, node }: DumpRef, task: string, status: string | undefined) =>
  new DumpTaskUnknown(
    status === undefined
      ? `ECS knows no task ${task}, which dumps ${component} of ${node}, and it left no result`
      : `ECS reports the status ${status} for the task that dumps ${component} of ${node}, which this version does not know`,
    'Look at the task in the ECS console, then run the backup again.',
  );

function createHeartbeatTimeoutError(
  { of: { component, node }, task }: Handle,
  seconds: number,
  hasHeartbeat: boolean,
) {
  const minutes = Math.floor(seconds / 60);
  const since = hasHeartbeat ? 'given no sign of life' : 'not begun';
  return new DumpTaskSilent(
    `the task that dumps ${component} of ${node} has ${since} for ${formatCount(minutes, 'minute')}`,
    `Look at the task in the ECS console (${task}): it must reach S3, KMS and Secrets Manager from its subnets.`,
  );
}
