import * as z from 'zod';
import { defineError } from '../errors.ts';

export type WorkloadKind = 'deployment' | 'statefulset';

/** The config, and so every list of Deployments here, names a StatefulSet with this prefix. */
export const STATEFUL_SET_PREFIX = 'statefulset/';

export const parseWorkload = (given: string): { readonly kind: WorkloadKind; readonly name: string } =>
  given.startsWith(STATEFUL_SET_PREFIX)
    ? { kind: 'statefulset', name: given.slice(STATEFUL_SET_PREFIX.length) }
    : { kind: 'deployment', name: given };

/** As kubectl takes it, such as `deployment/participant`. */
export const formatWorkload = (given: string): string =>
  given.startsWith(STATEFUL_SET_PREFIX) ? given : `deployment/${given}`;

/** The bare names of each kind that occurs. */
export const groupWorkloads = (all: readonly string[]): { kind: WorkloadKind; names: string[] }[] =>
  [...Map.groupBy(all.map(parseWorkload), ({ kind }) => kind)].map(([kind, some]) => ({
    kind,
    names: some.map(({ name }) => name),
  }));

export const describeClaimDeletion = (id: string): [text: string, remedy: string] => [
  `Kubernetes would delete the volumes of ${id} when a recovery stops it`,
  'Set its `persistentVolumeClaimRetentionPolicy.whenScaled` to `Retain`.',
];

/** The Kubernetes Deployments and StatefulSets of one node. */
export interface WorkloadScope {
  readonly namespace: string;
  /** In the order of their start. */
  readonly deployments: readonly string[];
}

/** A Deployment and its pods. One that does not exist wants no replicas. */
export const WorkloadState = z.object({
  name: z.string(),
  replicas: z.number(),
  /** Those that have not ended. `endsBy`: the end of the grace period of a pod that is being deleted. */
  pods: z.array(z.object({ name: z.string(), endsBy: z.string().optional() })),
  state: z.enum(['up', 'changing', 'down']),
  isHealthy: z.boolean().optional(),
  images: z.array(z.string()),
});
export type WorkloadState = z.infer<typeof WorkloadState>;

/** A GitOps controller that manages a Deployment. `suspend`: the command that pauses it, if its marks say enough. */
export const Manager = z.object({ tool: z.string(), suspend: z.string().optional() });
export type Manager = z.infer<typeof Manager>;

/** What dry runs have shown about a Deployment. Each refusal is the API server's own text. */
export const WorkloadAccess = z.object({
  name: z.string(),
  isMissing: z.boolean(),
  replicas: z.number(),
  managers: z.array(Manager),
  /** It is a StatefulSet whose claims are deleted when it is scaled down. */
  deletesClaims: z.boolean().optional(),
  scaleRefusal: z.string().optional(),
  /** The admission policy of the start block covers it. */
  hasPolicy: z.boolean(),
  blockRefusal: z.string().optional(),
});
export type WorkloadAccess = z.infer<typeof WorkloadAccess>;

/** All that Ledgerhold does with a node's Deployments. The changes can be interrupted and repeated. */
export interface Workloads {
  read(): Promise<WorkloadState[]>;
  /** Changes nothing. */
  check(): Promise<WorkloadAccess[]>;
  /** The Deployments whose start is blocked. */
  listBlocks(): Promise<string[]>;
  /** Blocks their start if the policy is installed, and scales them to 0. Does not wait for their pods. */
  stop(names: readonly string[]): Promise<void>;
  /** Reverses `stop`. Leaves a Deployment that runs as it is. */
  start(names: readonly string[]): Promise<void>;
  /** Lifts every block, and resolves to the replicas that each of those Deployments wants. */
  release(): Promise<ReleasedWorkload[]>;
}

export const ReleasedWorkload = z.object({
  name: z.string(),
  replicas: z.number(),
  /** Those that it had before the recovery stopped it. */
  earlierReplicas: z.number(),
});
export type ReleasedWorkload = z.infer<typeof ReleasedWorkload>;

/** The cluster, or the function that calls it, has not answered. The same call may succeed later. */
export const ClusterUnavailable = defineError('ClusterUnavailable', { kind: 'external', means: 'unread' });

/** The cluster, EKS or Lambda has refused a request. */
export const ClusterRefused = defineError('ClusterRefused', 'refused');

export const isClusterFailure = (error: unknown): error is InstanceType<typeof ClusterUnavailable> =>
  error instanceof ClusterUnavailable || error instanceof ClusterRefused;
