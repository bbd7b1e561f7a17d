import * as z from 'zod';
import type { Manifest } from './manifest.ts';

/** The attributes of an EBS volume at snapshot time, which are needed to create its replacement. */
export const EbsVolume = z.object({
  id: z.string(),
  region: z.string(),
  zone: z.string(),
  type: z.string(),
  gibibytes: z.int(),
  iops: z.int().optional(),
  /** MiB/s. */
  throughput: z.int().optional(),
  /** ARN of the KMS key. Absent if the volume is not encrypted. */
  key: z.string().optional(),
  /** The EC2 instance and device name to which the volume was attached. */
  instance: z.string(),
  device: z.string(),
});
export type EbsVolume = z.infer<typeof EbsVolume>;

/** `Artifact.content` of an `EbsFile`. */
export const EBS_VOLUME = 'ebs-volume';

/** The artifact that a set stores for an EBS volume. The data itself is in the snapshot. */
export const EbsFile = z.object({
  format: z.literal('ledgerhold/ebs-volume/1'),
  /** `snap-…` */
  snapshot: z.string(),
  volume: EbsVolume,
  /** The positions of the volume's database. */
  reading: z.unknown().optional(),
});
export type EbsFile = z.infer<typeof EbsFile>;

/** The note that holds the `EbsVolume` as JSON, so that a restore can be planned without opening the artifact. */
export const EBS_FACT = 'ebsVolume';

/** The EBS volume of a component. Undefined if it has none. */
export function findEbsVolume({ facts }: Pick<Manifest, 'facts'>, component: string): EbsVolume | undefined {
  const text = facts[`${component}.${EBS_FACT}`];
  return text === undefined ? undefined : EbsVolume.parse(JSON.parse(text));
}

/** The Region and id of a snapshot on EC2, from `ManagedVolumeSnapshot.id`. Undefined for one in Kubernetes. */
export function parseEbsSnapshotId(id: string): { readonly region: string; readonly snapshot: string } | undefined {
  const [, region, snapshot] = /^([^/]+)\/(snap-[0-9a-f]+)$/.exec(id) ?? [];
  return region === undefined || snapshot === undefined ? undefined : { region, snapshot };
}
