import * as z from 'zod';
import { REGION_NAME } from '#core/aws/partitions.ts';
import { Reading } from '#core/sets/positions.ts';
import { EBS_VOLUME, EbsFile } from '#core/sets/volumes-ebs.ts';
import { RestoringClaim, VOLUME_CLAIM } from '#io/volumes/snapshot.ts';
import type { ContentReader } from '../protocol.ts';
import { Seconds } from './values.ts';

const KubernetesName = z
  .string()
  .max(253)
  .regex(/^[a-z0-9](?:[-.a-z0-9]*[a-z0-9])?$/, { error: 'write its name in Kubernetes' });

const hasWal = z.literal(true).optional().describe('You have checked that it holds `pg_wal`');

const ClaimedVolume = z.strictObject({
  claim: KubernetesName.describe('Its PersistentVolumeClaim'),
  namespace: KubernetesName,
  context: z.string().min(1).optional().describe('Of the kubeconfig. Default: its current one'),
  snapshotClass: KubernetesName.optional().describe('VolumeSnapshotClass. Default: the cluster’s own for this storage'),
  readyWithin: Seconds.default(3600).describe('How long the snapshot may take, such as 1 hour'),
  hasWal,
});
/** A volume in Kubernetes. */
export type ClaimedVolume = z.infer<typeof ClaimedVolume>;

const ConfiguredEbs = z.strictObject({
  ebs: z
    .string()
    .regex(/^vol-[0-9a-f]{8,17}$/, { error: 'write an id such as vol-0a1b2c3d4e5f67890' })
    .describe('An EBS volume on EC2, by its id'),
  region: z.string().regex(REGION_NAME, { error: 'write a Region, such as eu-central-1' }),
  // The first snapshot of a volume copies all of it.
  readyWithin: Seconds.default(24 * 3600).describe('How long the snapshot may take, such as 12 hours'),
  hasWal,
});
/** A volume on EC2. */
export type ConfiguredEbs = z.infer<typeof ConfiguredEbs>;

/** A volume of which each run takes a snapshot. */
export const Volume = z.union([ClaimedVolume, ConfiguredEbs]);
export type Volume = z.infer<typeof Volume>;

export const formatVolumeLocation = (volume: Volume): string =>
  'ebs' in volume ? `${volume.region}/${volume.ebs}` : `${volume.namespace}/${volume.claim}`;

/** Describes how a run snapshots the volume, for display. */
export const describeSnapshotCall = (volume: Volume): string =>
  'ebs' in volume
    ? `EBS snapshot of ${formatVolumeLocation(volume)}`
    : `VolumeSnapshot of ${formatVolumeLocation(volume)}, by kubectl`;

/** Readers for the volume snapshot artifacts in a set, keyed by `Artifact.content`. */
export const VOLUME_CONTENTS: Readonly<Record<string, ContentReader>> = {
  [VOLUME_CLAIM]: parseVolumeReading,
  [EBS_VOLUME]: parseVolumeReading,
};

/** The positions of the volume's database when the snapshot was taken. A volume without a database has none. */
export function parseVolumeReading(bytes: Uint8Array): Reading {
  try {
    const reading = extractStoredReading(JSON.parse(new TextDecoder().decode(bytes)));
    return reading === undefined
      ? { status: 'known', role: 'cometbft', identity: null, counters: [] }
      : Reading.parse(reading);
  } catch {
    return { status: 'unknown', reason: 'the stored file is not about a volume snapshot' };
  }
}

function extractStoredReading(file: object): unknown {
  if ('format' in file) return EbsFile.parse(file).reading;
  const reading = RestoringClaim.parse(file).metadata.annotations['ledgerhold/reading'];
  return reading === undefined ? undefined : JSON.parse(reading);
}
