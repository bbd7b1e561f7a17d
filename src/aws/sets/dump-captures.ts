import { createHash } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { type ECSClient, RunTaskCommand } from '@aws-sdk/client-ecs';
import { canonicalBytes } from '../../core/canonical.ts';
import type { CaptureOrder, Clock } from '../../core/ports.ts';
import {
  DUMP_CONTAINER,
  DumpOrder,
  type DumpSource,
  DumpTaskRefused,
  HEARTBEAT_SECONDS,
  NoTaskCapacity,
  ORDER_VARIABLE,
} from '../../core/sets/dump-task.ts';
import type { DeployedSource } from './deployed-captures.ts';
import type { DumpHandle } from './dump-ends.ts';
import { callEcs, isCapacity, noCapacity } from './ecs-errors.ts';

/** Where the tasks of one node run. */
export interface DumpPlace {
  /** ARNs. */
  readonly cluster: string;
  readonly taskDefinition: string;
  readonly subnets: readonly string[];
  readonly securityGroups: readonly string[];
}

export interface DumpTaskSource {
  /** Shown to people and in the receipt. Contains no secret. */
  readonly at: string;
  readonly database: DumpSource;
  readonly place: DumpPlace;
}

export interface DumpPorts {
  readonly ecs: ECSClient;
  readonly clock: Clock;
  /** Default: `HEARTBEAT_SECONDS`. */
  readonly heartbeatSeconds?: number;
  /** Default: a real wait. */
  readonly pause?: (seconds: number) => Promise<unknown>;
}

/**
 * A database that a Fargate task dumps. The client token comes from the attempt, so a repeated start gets the same
 * task. ECS forgets tokens after a day. Then the second task finds the claim of the first one in the vault.
 */
export const dumpedInTask = ({ at, database, place }: DumpTaskSource, ports: DumpPorts): DeployedSource => ({
  kind: 'dump',
  at,
  start: async (order) => {
    const dumpOrder = orderOf(order, database, ports);
    const task = await untilThereIsRoom(() => runTask(dumpOrder, place, ports.ecs), ports);
    const { network, node, slot, fence, component } = dumpOrder;
    const startedAt = ports.clock.now().toISOString();
    const handle = { cluster: place.cluster, task, startedAt, of: { network, node, slot, fence, component } };
    return JSON.stringify(handle satisfies DumpHandle);
  },
});

/** In all 140 s of the 5 minutes that the step has. If ECS had no capacity, it started no task. */
const PAUSES_SECONDS: readonly number[] = [20, 40, 80];

async function untilThereIsRoom<T>(start: () => Promise<T>, { pause = sleep }: DumpPorts): Promise<T> {
  for (const seconds of PAUSES_SECONDS) {
    try {
      return await start();
    } catch (error) {
      if (!(error instanceof NoTaskCapacity)) throw error;
    }
    await pause(seconds);
  }
  return start();
}

const sleep = (seconds: number) => setTimeout(seconds * 1000);

function orderOf(order: CaptureOrder, source: DumpSource, { heartbeatSeconds = HEARTBEAT_SECONDS }: DumpPorts) {
  const { network, node, slot, fence, component, protocol, role } = order;
  return DumpOrder.parse({ network, node, slot, fence, component, protocol, role, source, heartbeatSeconds });
}

async function runTask(order: DumpOrder, place: DumpPlace, ecs: ECSClient): Promise<string> {
  const { node, slot, fence, component } = order;
  const command = new RunTaskCommand({
    cluster: place.cluster,
    taskDefinition: place.taskDefinition,
    launchType: 'FARGATE',
    count: 1,
    clientToken: tokenOf(order),
    startedBy: 'ledgerhold',
    networkConfiguration: {
      awsvpcConfiguration: { subnets: [...place.subnets], securityGroups: [...place.securityGroups] },
    },
    overrides: {
      containerOverrides: [
        { name: DUMP_CONTAINER, environment: [{ name: ORDER_VARIABLE, value: JSON.stringify(order) }] },
      ],
    },
  });
  const about = `to dump ${component} of ${node} (slot ${slot}, attempt ${fence})`;
  const { tasks = [], failures = [] } = await callEcs(about, () => ecs.send(command));
  const [started] = tasks;
  if (started?.taskArn !== undefined) return started.taskArn;
  const reason = failures.map((each) => each.reason ?? 'no reason given').join('; ') || 'it gave no reason';
  if (isCapacity(reason)) throw noCapacity(component, reason);
  const remedy = 'Deploy the stack again, and see that the subnets and security groups of `vpc` exist.';
  throw new DumpTaskRefused(`ECS started no task ${about}: ${reason}`, remedy);
}

/** The same for each repetition of an attempt. ECS takes at most 64 characters. */
const tokenOf = ({ network, node, slot, fence, component }: DumpOrder): string =>
  createHash('sha256').update(canonicalBytes({ network, node, slot, fence, component })).digest('hex');
