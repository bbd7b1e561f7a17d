import type { Command } from '#core/restore/plan.ts';
import { byHand } from '#core/restore/steps.ts';
import type { LostVolume } from '#core/restore/volumes.ts';
import type { EbsVolume } from '#core/sets/volumes-ebs.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';

/** An EBS volume that is restored from its snapshot. */
export interface LostEbsVolume extends Pick<LostVolume, 'components' | 'isServer'> {
  readonly volume: EbsVolume;
  /** The id of the current volume, which the restore replaces. */
  readonly old: string;
  /** The id of the EBS snapshot to restore, such as `snap-…`. */
  readonly snapshot: string;
  /** Where the commands keep the id of the new volume. */
  readonly file: string;
  /** Idempotency token: EC2 creates only one volume per token. */
  readonly token: string;
  /** The new volume's Name tag, which distinguishes it from the old volume. */
  readonly name: string;
}

/**
 * Builds the commands that replace a stopped node's volume, in order. The old volume is kept, and is detached only once
 * the new one exists.
 */
export function buildEbsVolumeReplacementCommands({
  volume,
  old,
  snapshot,
  components,
  isServer,
  file,
  token,
  name,
}: LostEbsVolume): Command[] {
  const { region, zone, key, instance, device } = volume;
  const formatEc2Command = (args: string) => `aws ec2 ${args} --region ${region}`;
  const made = `"$(cat ${quoteShellArg(file)})"`;
  const tag = quoteShellArg(JSON.stringify([{ ResourceType: 'volume', Tags: [{ Key: 'Name', Value: name }] }]));
  const create = [
    `create-volume --availability-zone ${zone} --snapshot-id ${snapshot} --size ${volume.gibibytes}`,
    `--volume-type ${volume.type}`,
    ...(volume.iops === undefined ? [] : [`--iops ${volume.iops}`]),
    ...(volume.throughput === undefined ? [] : [`--throughput ${volume.throughput}`]),
    `--client-token ${token} --tag-specifications ${tag}`,
    '--query VolumeId --output text',
  ].join(' ');
  return [
    byHand(
      `stop every program that uses ${old} on ${instance}, and unmount it`,
      `this volume has ${components.join(' and ')}`,
    ),
    ...(key === undefined
      ? []
      : [
          {
            run: `aws kms describe-key --key-id ${key} --region ${region} --output text --query KeyMetadata.KeyState | grep -x Enabled`,
            why: 'the volume is encrypted with this key. If it is not enabled, go no further',
          },
        ]),
    {
      run: formatEc2Command(`wait snapshot-completed --snapshot-ids ${snapshot}`),
      why: 'check that the snapshot exists. If this fails, go no further: choose another backup',
    },
    {
      run: `${formatEc2Command(create)} > ${quoteShellArg(file)}`,
      why: `make the volume from its snapshot, in ${zone}`,
    },
    { run: formatEc2Command(`wait volume-available --volume-ids ${made}`), why: 'wait for it' },
    {
      run: formatEc2Command(`detach-volume --volume-id ${old} --instance-id ${instance}`),
      why: 'the old volume is kept. If it is gone, leave out this line and the next',
    },
    {
      run: formatEc2Command(`wait volume-available --volume-ids ${old}`),
      why: 'wait until it is unmounted and detached',
    },
    {
      run: formatEc2Command(`attach-volume --volume-id ${made} --instance-id ${instance} --device ${device}`),
      why: `if ${instance} is gone, name its successor, which must be in ${zone}`,
    },
    { run: formatEc2Command(`wait volume-in-use --volume-ids ${made}`), why: 'wait until it is attached' },
    byHand(
      `in the config, replace ${old} by the id in ${quoteShellArg(file)}`,
      'the next backups must take the new volume, and refuse the old one',
    ),
    byHand(
      `mount it where the old one was, grow its file system if the volume is larger${isServer ? ', and start the PostgreSQL that uses it' : ''}`,
      'the node itself must wait',
    ),
  ];
}
