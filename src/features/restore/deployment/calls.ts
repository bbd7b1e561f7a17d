import {
  type CalledCommand,
  type ClusterCall,
  DEPLOYMENT_CALL,
  formatKubectl,
  POD_WAIT_SECONDS,
} from '#core/restore/deployments.ts';
import { formatWorkload, isClusterFailure, type WorkloadState, type Workloads } from '#core/restore/workloads.ts';
import { pause } from '#local/timers.ts';
import type { Context } from '../../shared/context.ts';
import { StepFailed, StepLeftToPerson } from '../shared/run-errors.ts';
import { DeploymentUnusable } from './control.ts';
import { runEcsCall } from './ecs.ts';
import { openWorkloads } from './open.ts';
import { describeWorkload, INSTALL_BLOCK } from './workloads.ts';

type Caller = Pick<Context, 'childEnv' | 'signal' | 'clock'>;

/** A kubelet removes a pod within seconds of the end of its grace period. */
const OVERDUE_SECONDS = 60;
const MAX_POLL_SECONDS = 2;

/** Makes the call that a command stands for. `step`: the id by which a person can stand in. */
export async function runDeploymentCall(ctx: Caller, command: CalledCommand, step?: string): Promise<void> {
  const call = command[DEPLOYMENT_CALL];
  if ('ecs' in call) return runEcsCall(call, (reason) => new StepFailed(command.run, reason, step));

  const fail = (why: string, remedy: string): Error =>
    'cluster' in call.workloads ? new StepLeftToPerson(why, remedy) : new StepFailed(command.run, why, step);
  try {
    const workloads = await openWorkloads(ctx, call.workloads);
    if (call.verb !== 'await-stop') return await workloads[call.verb](call.names);

    const left = await waitForPods(ctx, workloads, call);
    if (left.length === 0) return;

    const remedy = `If a pod’s machine is lost, make sure that it is powered off, and only then run \`${formatKubectl(call.workloads)} delete pod NAME --force\`.`;
    throw fail(`${left.map(describeWorkload).join(', ')} has not stopped`, remedy);
  } catch (error) {
    throw isClusterFailure(error) ? fail(error.message, error.remedy) : error;
  }
}

/** Resolves to the Deployments whose pods do not end. Rejects as soon as something has started one again. */
async function waitForPods(ctx: Caller, workloads: Workloads, { names }: ClusterCall): Promise<WorkloadState[]> {
  const deadline = performance.now() + 1000 * POD_WAIT_SECONDS;
  const isOverdue = ({ endsBy }: WorkloadState['pods'][number]): boolean =>
    endsBy !== undefined && ctx.clock.now().getTime() - Date.parse(endsBy) > 1000 * OVERDUE_SECONDS;

  for (let seconds = 0.1; ; seconds = Math.min(seconds * 2, MAX_POLL_SECONDS)) {
    const left = (await workloads.read()).filter(({ name, state }) => names.includes(name) && state !== 'down');
    const scaledUp = left.filter(({ replicas }) => replicas > 0);
    if (scaledUp.length > 0) await stopAgainOrRefuse(workloads, scaledUp);

    const hasLostPod = left.some(({ pods }) => pods.some(isOverdue));
    if (left.length === 0 || hasLostPod || performance.now() > deadline) return left;
    await pause(seconds, ctx.signal);
  }
}

/** A controller that heals at once can undo a scaling before the pod is deleted. The block stops only new pods. */
async function stopAgainOrRefuse(workloads: Workloads, scaledUp: readonly WorkloadState[]): Promise<void> {
  const access = await workloads.check();
  const open = access.find(({ name, hasPolicy }) => !hasPolicy && scaledUp.some((each) => each.name === name));
  if (open === undefined) return workloads.stop(scaledUp.map(({ name }) => name));

  const [manager] = open.managers;
  const culprit = manager?.tool ?? 'something, such as a GitOps controller or an autoscaler,';
  const suspend = manager?.suspend === undefined ? 'Or suspend it.' : `Or run \`${manager.suspend}\`.`;
  throw new DeploymentUnusable(
    `${culprit} has scaled ${formatWorkload(open.name)} up again after its stop`,
    `${INSTALL_BLOCK} ${suspend} Then run this again: it continues with the stop.`,
  );
}
