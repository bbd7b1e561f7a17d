import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';

export interface FakeService {
  desired: number;
  /** A task that the service does not count any more, but that has not stopped. */
  isDraining?: boolean;
  isDaemon?: boolean;
  /**
   * Set it to make the count of tasks follow the desired count only after the next description. In Cloud Custodian's
   * recordings of ECS, it lags in both directions, with no task pending.
   */
  running?: number;
  tags?: Record<string, string>;
  /** The `SuspendedState` of its scalable target, whose minimum capacity is 1. Undefined without autoscaling. */
  suspended?: Record<string, boolean>;
}

interface FakeEcsOptions {
  /** By name, in any cluster. The fake changes these objects. */
  readonly services: Readonly<Record<string, FakeService>>;
  /** Stops or starts what stands for the service's tasks. */
  readonly onChange?: (service: string, desired: number) => unknown;
  /** Whether to answer a request with `AccessDeniedException`. */
  readonly isDenied?: (action: string) => boolean;
}

export interface FakeEcs extends AsyncDisposable {
  /** Directs the SDK's clients of ECS and Application Auto Scaling to the fake. */
  readonly env: Readonly<Record<string, string>>;
}

/** The fields of all requests. Each action reads its own. */
type Request = Record<'cluster' | 'service' | 'serviceName' | 'resourceArn' | 'ResourceId', string> &
  Record<'services' | 'tasks' | 'tagKeys' | 'ResourceIds', [string]> & {
    readonly desiredCount: number;
    readonly tags: [{ key: string; value: string }];
    readonly SuspendedState: Record<string, boolean>;
  };

/** ECS services on a loopback port. Autoscaling that is not suspended starts a stopped service again at once. */
export async function startFakeEcs({ services, onChange, isDenied }: FakeEcsOptions): Promise<FakeEcs> {
  const toName = (id: string): string => id.slice(id.lastIndexOf('/') + 1);
  const get = (id: string): FakeService => {
    const found = services[toName(id)];
    if (found === undefined) throw new Error('ServiceNotFoundException');
    return found;
  };
  const scale = async (id: string, desired: number): Promise<void> => {
    if (get(id).desired === desired) return;
    get(id).desired = desired;
    await onChange?.(toName(id), desired);
  };
  const actions: Record<string, (request: Request) => unknown> = {
    DescribeServices: ({ cluster, services: [name] }) => {
      if (!(name in services)) return { services: [], failures: [{ reason: 'MISSING' }] };
      const { desired, running, isDaemon, tags = {} } = get(name);
      if (running !== undefined) get(name).running = desired;
      const service = {
        serviceArn: `arn:aws:ecs:us-east-1:111111111111:service/${cluster}/${name}`,
        status: 'ACTIVE',
        desiredCount: desired,
        runningCount: running ?? desired,
        pendingCount: 0,
        schedulingStrategy: isDaemon ? 'DAEMON' : 'REPLICA',
        tags: Object.entries(tags).map(([key, value]) => ({ key, value })),
      };
      return { services: [service] };
    },
    UpdateService: async ({ service, desiredCount }) => {
      await scale(service, desiredCount);
      const { suspended } = get(service);
      if (suspended && !(suspended['DynamicScalingOutSuspended'] && suspended['ScheduledScalingSuspended']))
        await scale(service, Math.max(desiredCount, 1));
    },
    ListTasks: ({ serviceName }) => ({ taskArns: [`task/${serviceName}`] }),
    DescribeTasks: ({ tasks: [task] }) => ({
      tasks: [{ lastStatus: get(task).isDraining ? 'DEACTIVATING' : 'STOPPED' }],
    }),
    TagResource: ({ resourceArn, tags: [{ key, value }] }) => {
      (get(resourceArn).tags ??= {})[key] = value;
    },
    UntagResource: ({ resourceArn, tagKeys: [key] }) => {
      Reflect.deleteProperty(get(resourceArn).tags ?? {}, key);
    },
    DescribeScalableTargets: ({ ResourceIds: [ResourceId] }) => {
      const SuspendedState = get(ResourceId).suspended;
      return { ScalableTargets: SuspendedState ? [{ ResourceId, SuspendedState }] : [] };
    },
    RegisterScalableTarget: async ({ ResourceId, SuspendedState }) => {
      get(ResourceId).suspended = SuspendedState;
      await scale(ResourceId, Math.max(get(ResourceId).desired, 1));
    },
  };
  const answer = async (action: string, request: unknown): Promise<unknown> => {
    if (isDenied?.(action)) throw new Error('AccessDeniedException');
    const handle = actions[action];
    if (handle === undefined) throw new Error('UnknownOperationException');
    return (await handle(request as Request)) ?? {};
  };
  const server = createServer((request, response) => {
    const action = String(request.headers['x-amz-target']).replace(/.*\./, '');
    const send = (status: number, body: unknown) =>
      response.writeHead(status, { 'content-type': 'application/x-amz-json-1.1' }).end(JSON.stringify(body));
    json(request)
      .then(async (body) => send(200, await answer(action, body)))
      .catch((error: Error) => send(400, { __type: error.message, message: action }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    env: { AWS_ENDPOINT_URL_ECS: url, AWS_ENDPOINT_URL_APPLICATION_AUTO_SCALING: url },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}
