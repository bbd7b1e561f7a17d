import { Readable } from 'node:stream';
import type { EC2ClientConfig } from '@aws-sdk/client-ec2';
import { type Loopback, readRequestBody, serve } from '../../support/loopback.ts';
import { decode, type Params, Refusal, type Value } from '../snapshots/wire.ts';

interface FakeVolume {
  readonly instance?: string;
  readonly device?: string;
  readonly key?: string;
  readonly type?: string;
}

/** A snapshot's status in one `DescribeSnapshots` response. */
interface SnapshotStatus {
  readonly status: string;
  readonly progress?: string;
  readonly statusMessage?: string;
}

interface FakeInstance {
  readonly vpc: string;
  readonly address: string;
}

export interface FakeSnapshot {
  readonly volume: string;
  readonly tags: Readonly<Record<string, string>>;
  /** The statuses for the next polls, in order. The last one repeats. */
  readonly course: SnapshotStatus[];
}

/** Fakes EC2's volume and snapshot API for one Region. */
export function createFakeEc2() {
  const volumes = new Map<string, FakeVolume>();
  const snapshots = new Map<string, FakeSnapshot>();
  const log: string[] = [];
  let made = 0;
  const fixture = {
    volumes,
    snapshots,
    /** The instances whose place in the network is known. */
    instances: new Map<string, FakeInstance>(),
    /** The actions that were called. */
    log,
    /** The volume from which every instance boots. */
    boot: 'vol-00000000',
    /** The statuses that new snapshots report, one per poll. */
    course: [{ status: 'completed', progress: '100%' }] as readonly SnapshotStatus[],
    /** The code with which a call is refused; undefined if it is not. */
    refuse: (_action: string, _params: Params): string | undefined => undefined,
  };
  const create = (volume: string, given: Value | undefined) => {
    if (!volumes.has(volume)) throw new Refusal('InvalidVolume.NotFound', `The volume '${volume}' does not exist.`);
    const [{ Tag = [] } = {}] = (given ?? []) as { Tag?: { Key: string; Value: string }[] }[];
    made += 1;
    const snapshotId = `snap-${String(made).padStart(8, '0')}`;
    const tags = Object.fromEntries(Tag.map(({ Key, Value }) => [Key, Value]));
    snapshots.set(snapshotId, { volume, tags, course: [...fixture.course] });
    return { snapshotId, volumeId: volume, status: 'pending', state: 'pending', progress: '' };
  };
  const describeInstance = (instanceId: string) => {
    const there = [...volumes].filter(([, { instance }]) => instance === instanceId);
    const mapped = [[fixture.boot, { device: '/dev/xvda' }] as const, ...there].map(([volumeId, { device }]) => {
      return { deviceName: device, ebs: { volumeId } };
    });
    const vpcId = fixture.instances.get(instanceId)?.vpc ?? 'vpc-00000000';
    return { instanceId, vpcId, rootDeviceName: '/dev/xvda', blockDeviceMapping: mapped };
  };
  const calls: Readonly<Record<string, (params: Params) => object>> = {
    DescribeVolumes: ({ VolumeId = [] }) => ({
      volumeSet: (VolumeId as string[]).map((id) => describeVolume(id, volumes)),
    }),
    DescribeInstances: ({ InstanceId, Filter = [] }) => {
      const filters = Filter as { Name: string; Value: string[] }[];
      const isWanted = ({ vpc, address }: FakeInstance) => {
        const fields: Record<string, string> = {
          'vpc-id': vpc,
          'network-interface.addresses.private-ip-address': address,
        };
        return filters.every(({ Name, Value }) => Value.includes(fields[Name] ?? ''));
      };
      const wanted = [...fixture.instances].filter(([, instance]) => isWanted(instance)).map(([id]) => id);
      const ids = (InstanceId as string[] | undefined) ?? wanted;
      return { reservationSet: ids.map((id) => ({ instancesSet: [describeInstance(id)] })) };
    },
    CreateSnapshot: ({ VolumeId, TagSpecification, DryRun }) => {
      if (DryRun === 'true') throw new Refusal('DryRunOperation', 'Request would have succeeded', 412);
      return create(VolumeId as string, TagSpecification);
    },
    CreateSnapshots: ({ InstanceSpecification, TagSpecification }) => {
      const { InstanceId, ExcludeDataVolumeId = [] } = InstanceSpecification as {
        InstanceId: string;
        ExcludeDataVolumeId?: string[];
      };
      const there = [...volumes].filter(([id, { instance }]) => {
        return instance === InstanceId && !ExcludeDataVolumeId.includes(id) && id !== fixture.boot;
      });
      return { snapshotSet: there.map(([id]) => create(id, TagSpecification)) };
    },
    DescribeSnapshots: ({ Filter = [] }) => {
      const filters = Filter as { Name: string; Value: string[] }[];
      const isWanted = (id: string, { tags }: FakeSnapshot) =>
        filters.every(({ Name, Value }) =>
          Value.includes(Name === 'snapshot-id' ? id : (tags[Name.replace('tag:', '')] ?? '')),
        );
      const found = [...snapshots].filter(([id, snapshot]) => isWanted(id, snapshot));
      return { snapshotSet: found.map(([snapshotId, snapshot]) => ({ snapshotId, ...pollSnapshot(snapshot) })) };
    },
    DeleteSnapshot: ({ SnapshotId }) => {
      if (!snapshots.delete(SnapshotId as string)) throw new Refusal('InvalidSnapshot.NotFound', 'It does not exist.');
      return { return: 'true' };
    },
  };
  const handleRequest = (body: string): { readonly status: number; readonly text: string } => {
    const { Action, Version: _, ...params } = decode(body);
    const action = Action as string;
    log.push(action);
    try {
      const code = fixture.refuse(action, params);
      if (code !== undefined) throw new Refusal(code, `the fake says ${code}`, code === 'InternalError' ? 500 : 400);
      const call = calls[action];
      if (call === undefined) throw new Refusal('InvalidAction', `the fake has no ${action}`);
      return { status: 200, text: `<${action}Response>${encodeXml(call(params))}</${action}Response>` };
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      const inner = encodeXml({ Code: error.code, Message: error.message });
      return { status: error.status, text: `<Response><Errors><Error>${inner}</Error></Errors></Response>` };
    }
  };
  return Object.assign(fixture, {
    /** SDK client config that calls the fake without a network. */
    config: {
      credentials: { accessKeyId: 'key', secretAccessKey: 'secret' },
      requestHandler: {
        handle: async ({ body }: { readonly body: string }) => {
          const { status, text } = handleRequest(body);
          const headers = { 'content-type': 'text/xml' };
          return { response: { statusCode: status, headers, body: Readable.from([Buffer.from(text)]) } };
        },
      },
    } as unknown as EC2ClientConfig,
    /** Serves the fake over HTTP on loopback. */
    serve: (): Promise<Loopback> =>
      serve(async (request, response) => {
        const { status, text } = handleRequest(await readRequestBody(request));
        response.writeHead(status, { 'content-type': 'text/xml' }).end(text);
      }),
  });
}

function describeVolume(volumeId: string, volumes: ReadonlyMap<string, FakeVolume>): object {
  const volume = volumes.get(volumeId);
  if (volume === undefined) throw new Refusal('InvalidVolume.NotFound', `The volume '${volumeId}' does not exist.`);
  const { instance, device, key, type = 'gp3' } = volume;
  return {
    volumeId,
    size: 500,
    availabilityZone: 'eu-central-1a',
    status: instance === undefined ? 'available' : 'in-use',
    volumeType: type,
    iops: 3000,
    ...(type === 'gp3' && { throughput: 125 }),
    ...(key && { encrypted: true, kmsKeyId: key }),
    attachmentSet: instance === undefined ? [] : [{ volumeId, instanceId: instance, device, status: 'attached' }],
  };
}

function pollSnapshot({ volume, tags, course }: FakeSnapshot): object {
  const look = course.length > 1 ? course.shift() : course[0];
  const tagSet = Object.entries(tags).map(([key, value]) => ({ key, value }));
  return { volumeId: volume, ...(tagSet.length > 0 && { tagSet }), ...look };
}

const encodeXml = (value: unknown): string => {
  if (Array.isArray(value)) return value.map((each) => `<item>${encodeXml(each)}</item>`).join('');
  if (typeof value !== 'object' || value === null) return String(value);
  return Object.entries(value)
    .map(([name, inner]) => `<${name}>${encodeXml(inner)}</${name}>`)
    .join('');
};
