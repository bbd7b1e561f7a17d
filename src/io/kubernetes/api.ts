import * as z from 'zod';
import type { WorkloadKind } from '#core/restore/workloads.ts';

const Marks = z.record(z.string(), z.string()).optional();

/** The fields of a Deployment, a StatefulSet, a pod or a Namespace that a recovery reads. */
export const Resource = z.object({
  metadata: z.object({
    name: z.string(),
    generation: z.number().optional(),
    labels: Marks,
    annotations: Marks,
    deletionTimestamp: z.string().optional(),
    ownerReferences: z.array(z.object({ kind: z.string(), name: z.string() })).default([]),
    managedFields: z.array(z.object({ manager: z.string().optional() })).optional(),
  }),
  spec: z
    .object({
      replicas: z.number().optional(),
      persistentVolumeClaimRetentionPolicy: z.object({ whenScaled: z.string().optional() }).optional(),
      template: z
        .object({ spec: z.object({ containers: z.array(z.object({ image: z.string().optional() })) }) })
        .optional(),
    })
    .optional(),
  status: z
    .object({
      observedGeneration: z.number().optional(),
      phase: z.string().optional(),
      containerStatuses: z
        .array(z.object({ ready: z.boolean().optional(), state: z.object({ running: z.unknown().optional() }) }))
        .optional(),
    })
    .optional(),
});
export type Resource = z.infer<typeof Resource>;

/** Reads a list, or one object. Throws if the text is neither. */
export function parseResources(text: string): Resource[] {
  const json = JSON.parse(text);
  return z.array(Resource).parse(json.items ?? [json]);
}

/** Null removes an annotation. */
export type Annotations = Readonly<Record<string, string | null>>;

/** The calls to the API server, in one namespace. They reject with `ClusterUnavailable` or `ClusterRefused`. */
export interface KubernetesApi {
  /** Undefined if there is no such object. */
  get(kind: WorkloadKind | 'namespace', name: string): Promise<Resource[] | undefined>;
  listPods(): Promise<Resource[]>;
  /** Scales workloads, in this order. Here and below, they have their names in the config. */
  scale(names: readonly string[], replicas: number): Promise<void>;
  /** Changes the annotations of the Namespace. */
  annotate(annotations: Annotations): Promise<void>;
  /** A dry run. Resolves to the reason of a refusal, or to undefined if the API server would accept the change. */
  tryScale(name: string, replicas: number, fieldManager: string): Promise<string | undefined>;
  /** The same for `annotate`. */
  tryAnnotate(annotations: Annotations): Promise<string | undefined>;
}
