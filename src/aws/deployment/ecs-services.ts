import {
  ApplicationAutoScalingClient,
  DescribeScalableTargetsCommand,
  RegisterScalableTargetCommand,
} from '@aws-sdk/client-application-auto-scaling';
import {
  DescribeServicesCommand,
  DescribeTasksCommand,
  ECSClient,
  paginateListTasks,
  ServiceNotFoundException,
  TagResourceCommand,
  UntagResourceCommand,
  UpdateServiceCommand,
} from '@aws-sdk/client-ecs';
import { ECS_STOP_TAG, type EcsServices } from '#core/restore/deployments.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { REREAD_PROFILES, withRenewedCredentials } from '../clients/renew-credentials.ts';
import { buildClientOptions } from '../clients/request-handler.ts';

const SCALING_KINDS = ['DynamicScalingIn', 'DynamicScalingOut', 'ScheduledScaling'] as const;
type ScalingKind = (typeof SCALING_KINDS)[number];

const DIMENSION = { ServiceNamespace: 'ecs', ScalableDimension: 'ecs:service:DesiredCount' } as const;

export interface EcsService {
  readonly arn: string;
  readonly desired: number;
  readonly running: number;
  readonly pending: number;
  readonly isDaemon: boolean;
  /** From the tag that `stop` leaves and `start` removes. */
  readonly beforeStop: { readonly desired: number; readonly scaling: readonly ScalingKind[] } | undefined;
}

/** The services of one cluster. All methods reject with the SDK's errors. */
export interface EcsCluster {
  /** Undefined if the service does not exist, or was deleted. */
  find(service: string): Promise<EcsService | undefined>;
  /** The kinds of autoscaling that are not suspended. */
  listActiveScaling(service: string): Promise<ScalingKind[]>;
  /** A service does not count a task that drains or shuts down, although its containers still run. */
  hasStoppingTasks(service: string): Promise<boolean>;
  /** Does not wait for the tasks. It can be interrupted and repeated, also by another runner or recovery. */
  stop(service: string): Promise<void>;
  /** Reverses `stop`, with the same guarantees. */
  start(service: string): Promise<void>;
}

/** The tag has the desired count, and then the kinds of autoscaling that were active. */
function parseStopTag(value: string): EcsService['beforeStop'] {
  const [count = '', ...kinds] = value.split(' ');
  return {
    desired: /^[1-9]\d*$/.test(count) ? Number(count) : 1,
    scaling: SCALING_KINDS.filter((kind) => kinds.includes(kind)),
  };
}

export function openEcsCluster({ cluster, region }: EcsServices): EcsCluster {
  const options = { ...REREAD_PROFILES, ...buildClientOptions(region) };
  const ecs = withRenewedCredentials(createAwsClient(ECSClient, options));
  const autoscaling = withRenewedCredentials(createAwsClient(ApplicationAutoScalingClient, options));

  const find: EcsCluster['find'] = async (service) => {
    const answer = await ecs.send(new DescribeServicesCommand({ cluster, services: [service], include: ['TAGS'] }));
    const found = answer.services?.find(({ status }) => status !== 'INACTIVE');
    if (found?.serviceArn === undefined) return undefined;
    const tag = found.tags?.find(({ key }) => key === ECS_STOP_TAG)?.value;
    return {
      arn: found.serviceArn,
      desired: found.desiredCount ?? 0,
      running: found.runningCount ?? 0,
      pending: found.pendingCount ?? 0,
      isDaemon: found.schedulingStrategy === 'DAEMON',
      beforeStop: tag === undefined ? undefined : parseStopTag(tag),
    };
  };
  const get = async (service: string): Promise<EcsService> => {
    const found = await find(service);
    if (found !== undefined) return found;
    throw new ServiceNotFoundException({ message: `${cluster} has no service ${service}`, $metadata: {} });
  };
  const findTarget = async (service: string) => {
    const request = { ...DIMENSION, ResourceIds: [`service/${cluster}/${service}`] };
    return (await autoscaling.send(new DescribeScalableTargetsCommand(request))).ScalableTargets?.[0];
  };
  const listActiveScaling: EcsCluster['listActiveScaling'] = async (service) => {
    const target = await findTarget(service);
    return target === undefined ? [] : SCALING_KINDS.filter((kind) => !target.SuspendedState?.[`${kind}Suspended`]);
  };
  const setSuspended = async (service: string, kinds: readonly ScalingKind[], isSuspended: boolean): Promise<void> => {
    const target = kinds.length === 0 ? undefined : await findTarget(service);
    if (target === undefined) return;
    const changed = Object.fromEntries(kinds.map((kind) => [`${kind}Suspended`, isSuspended]));
    const request = {
      ...DIMENSION,
      ResourceId: target.ResourceId,
      SuspendedState: { ...target.SuspendedState, ...changed },
    };
    await autoscaling.send(new RegisterScalableTargetCommand(request));
  };
  const scale = (service: string, desiredCount: number) =>
    ecs.send(new UpdateServiceCommand({ cluster, service, desiredCount }));

  return {
    find,
    listActiveScaling,
    hasStoppingTasks: async (serviceName) => {
      const pages = paginateListTasks({ client: ecs }, { cluster, serviceName, desiredStatus: 'STOPPED' });
      for await (const { taskArns = [] } of pages) {
        if (taskArns.length === 0) continue;
        const { tasks = [] } = await ecs.send(new DescribeTasksCommand({ cluster, tasks: taskArns }));
        if (tasks.some(({ lastStatus }) => lastStatus !== 'STOPPED' && lastStatus !== 'DELETED')) return true;
      }
      return false;
    },
    stop: async (service) => {
      const { arn, desired, beforeStop } = await get(service);
      const active = await listActiveScaling(service);
      const count = desired > 0 ? desired : (beforeStop?.desired ?? 1);
      const value = [count, ...new Set([...(beforeStop?.scaling ?? []), ...active])].join(' ');
      await ecs.send(new TagResourceCommand({ resourceArn: arn, tags: [{ key: ECS_STOP_TAG, value }] }));
      // Updating a scalable target can raise the service to its minimum capacity, so it comes first.
      await setSuspended(service, active, true);
      await scale(service, 0);
    },
    start: async (service) => {
      const { arn, desired, beforeStop } = await get(service);
      if (desired === 0) await scale(service, beforeStop?.desired ?? 1);
      if (beforeStop === undefined) return;
      await setSuspended(service, beforeStop.scaling, false);
      await ecs.send(new UntagResourceCommand({ resourceArn: arn, tagKeys: [ECS_STOP_TAG] }));
    },
  };
}
