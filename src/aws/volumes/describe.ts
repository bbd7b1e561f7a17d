import { DescribeInstancesCommand, DescribeVolumesCommand, type Volume } from '@aws-sdk/client-ec2';
import { EbsVolume } from '#core/sets/volumes-ebs.ts';
import type { Ec2Deps } from './deps.ts';
import { callEc2, VolumeDetached } from './errors.ts';

/** Returns volumes by id. Rejects with `Ec2Refused` if one does not exist, or `VolumeDetached` if one is detached. */
export async function fetchAttachedVolumes(
  volumeIds: readonly string[],
  { ec2, region }: Pick<Ec2Deps, 'ec2' | 'region'>,
): Promise<ReadonlyMap<string, EbsVolume>> {
  const what = `to describe ${volumeIds.join(', ')} in ${region}`;
  const { Volumes = [] } = await callEc2(what, () =>
    ec2.send(new DescribeVolumesCommand({ VolumeIds: [...volumeIds] })),
  );
  return new Map(Volumes.map((volume) => [volume.VolumeId ?? '', toEbsVolumeOrThrowIfDetached(volume, region)]));
}

/** The volume types with configurable IOPS. EC2 also reports IOPS for other types, but they cannot be set. */
const PROVISIONED_IOPS_TYPES = ['gp3', 'io1', 'io2'];

function toEbsVolumeOrThrowIfDetached({ Attachments = [], ...volume }: Volume, region: string): EbsVolume {
  const attached = Attachments.find(({ State }) => State !== 'detached' && State !== 'detaching');
  if (attached === undefined) throw new VolumeDetached(volume.VolumeId ?? '');
  return EbsVolume.parse({
    id: volume.VolumeId,
    region,
    zone: volume.AvailabilityZone,
    type: volume.VolumeType,
    gibibytes: volume.Size,
    ...(PROVISIONED_IOPS_TYPES.includes(volume.VolumeType ?? '') && volume.Iops !== undefined && { iops: volume.Iops }),
    ...(volume.Throughput !== undefined && { throughput: volume.Throughput }),
    ...(volume.KmsKeyId !== undefined && { key: volume.KmsKeyId }),
    instance: attached.InstanceId,
    device: attached.Device,
  });
}

/** The volumes of an instance, which one it boots from, and its VPC. */
export async function listInstanceVolumes(
  instanceId: string,
  { ec2 }: Pick<Ec2Deps, 'ec2'>,
): Promise<{ readonly boot: string | undefined; readonly data: readonly string[]; readonly vpc: string | undefined }> {
  const command = new DescribeInstancesCommand({ InstanceIds: [instanceId] });
  const { Reservations = [] } = await callEc2(`to describe ${instanceId}`, () => ec2.send(command));
  const { RootDeviceName, BlockDeviceMappings = [], VpcId: vpc } = Reservations[0]?.Instances?.[0] ?? {};
  const boot = BlockDeviceMappings.find(({ DeviceName }) => DeviceName === RootDeviceName)?.Ebs?.VolumeId;
  const all = BlockDeviceMappings.flatMap(({ Ebs }) => Ebs?.VolumeId ?? []);
  return { boot, data: all.filter((id) => id !== boot), vpc };
}

/** The instance that has this private IPv4 address in a VPC, with its volumes. Undefined if none has it. */
export async function findInstanceByAddress(
  vpc: string,
  address: string,
  { ec2 }: Pick<Ec2Deps, 'ec2'>,
): Promise<{ readonly id: string; readonly volumes: readonly string[] } | undefined> {
  const Filters = [
    { Name: 'vpc-id', Values: [vpc] },
    { Name: 'network-interface.addresses.private-ip-address', Values: [address] },
  ];
  const command = new DescribeInstancesCommand({ Filters });
  const { Reservations = [] } = await callEc2(`to find the instance at ${address}`, () => ec2.send(command));

  const { InstanceId: id, BlockDeviceMappings = [] } = Reservations[0]?.Instances?.[0] ?? {};
  if (id === undefined) return undefined;
  return { id, volumes: BlockDeviceMappings.flatMap(({ Ebs }) => Ebs?.VolumeId ?? []) };
}
