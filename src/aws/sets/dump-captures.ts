import { createHash } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { type ECSClient, RunTaskCommand } from '@aws-sdk/client-ecs';
import type * as z from 'zod';
import type { DumpPlacements } from '#core/aws/capture-sources.ts';
import {
  DUMP_CONTAINER,
  DumpOrder,
  type DumpSource,
  DumpTaskRefused,
  HEARTBEAT_SECONDS,
  NoTaskCapacity,
  ORDER_VARIABLE,
} from '#core/aws/dump-task.ts';
import { toCanonicalBytes } from '#core/canonical.ts';
import type { CaptureOrder, Clock } from '#core/ports.ts';
import { withRetry } from '#io/async/retry.ts';
import type { DeployedSource } from './deployed-source.ts';
import type { DumpHandle } from './dump-tracker.ts';
import { callEcs, createNoCapacityError, isCapacityFailure } from './ecs-errors.ts';

/** Where the tasks of one node run. */
export type DumpTaskPlacement = z.infer<typeof DumpPlacements>[string];

export interface DumpTaskSource {
  /** The database's location, shown to users and stored in the receipt. Contains no secret. */
  readonly at: string;
  readonly database: DumpSource;
  readonly placement: DumpTaskPlacement;
}

export interface DumpPorts {
  readonly ecs: ECSClient;
  readonly clock: Clock;
  /** Seconds between the heartbeats that a dump task writes to the vault. Default: `HEARTBEAT_SECONDS`. */
  readonly heartbeatSeconds?: number;
  /** Waits between attempts to start a task when ECS has no capacity. Tests replace it. Default: a real timer. */
  readonly pause?: (seconds: number) => Promise<unknown>;
}

/**
 * A source whose database is dumped by a Fargate task. The ECS client token is derived from the attempt, so a repeated
 * start returns the same task. Tokens expire after a day; a second task then finds the first one's claim in the vault.
 */
export const createDumpTaskSource = (
  { at, database, placement }: DumpTaskSource,
  ports: DumpPorts,
): DeployedSource => ({
  kind: 'dump',
  at,
  start: async (order) => {
    const dumpOrder = buildDumpOrder(order, database, ports);
    const task = await withRetry(() => startFargateDumpTask(dumpOrder, placement, ports.ecs), {
      delays: CAPACITY_BACKOFF_SECONDS,
      pause: ports.pause ?? sleep,
      isRetryable: (error) => error instanceof NoTaskCapacity,
    });
    const { network, node, slot, fence, component } = dumpOrder;
    const startedAt = ports.clock.now().toISOString();
    const handle = { cluster: placement.cluster, task, startedAt, of: { network, node, slot, fence, component } };
    return JSON.stringify(handle satisfies DumpHandle);
  },
});

/** The waits total 140 s of the step's 5 minutes. Retrying is safe: without capacity, ECS started no task. */
const CAPACITY_BACKOFF_SECONDS: readonly number[] = [20, 40, 80];

const sleep = (seconds: number) => setTimeout(seconds * 1000);

function buildDumpOrder(
  order: CaptureOrder,
  database: DumpSource,
  { heartbeatSeconds = HEARTBEAT_SECONDS }: DumpPorts,
) {
  const { network, node, slot, fence, component, protocol, role, usesPrimary } = order;
  const { standby: _, ...withoutStandby } = database;
  const source = usesPrimary ? withoutStandby : database;
  return DumpOrder.parse({ network, node, slot, fence, component, protocol, role, source, heartbeatSeconds });
}

async function startFargateDumpTask(order: DumpOrder, placement: DumpTaskPlacement, ecs: ECSClient): Promise<string> {
  const { node, slot, fence, component } = order;
  const command = new RunTaskCommand({
    cluster: placement.cluster,
    taskDefinition: placement.taskDefinition,
    launchType: 'FARGATE',
    count: 1,
    clientToken: computeClientToken(order),
    startedBy: 'ledgerhold',
    networkConfiguration: {
      awsvpcConfiguration: { subnets: placement.subnets, securityGroups: placement.securityGroups },
    },
    overrides: {
      containerOverrides: [
        { name: DUMP_CONTAINER, environment: [{ name: ORDER_VARIABLE, value: JSON.stringify(order) }] },
      ],
    },
  });
  const about = `to dump ${component} of ${node} (backup for ${slot}, attempt ${fence})`;
  const { tasks = [], failures = [] } = await callEcs(about, () => ecs.send(command));
  const [started] = tasks;
  if (started?.taskArn !== undefined) return started.taskArn;
  const reason = failures.map((each) => each.reason ?? 'no reason given').join('; ') || 'it gave no reason';
  if (isCapacityFailure(reason)) throw createNoCapacityError(component, reason);
  const remedy = 'Deploy the stack again, and see that the subnets and security groups of `vpc` exist.';
  throw new DumpTaskRefused(`ECS started no task ${about}: ${reason}`, remedy);
}

/** The token is the same for every retry of an attempt. ECS accepts at most 64 characters. */
const computeClientToken = ({ network, node, slot, fence, component }: DumpOrder): string =>
  createHash('sha256').update(toCanonicalBytes({ network, node, slot, fence, component })).digest('hex');
