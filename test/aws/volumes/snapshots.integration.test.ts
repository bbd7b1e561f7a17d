import { describe, expect, test } from '@jest/globals';
import { createEc2Deps } from '#aws/volumes/deps.ts';
import { createEbsJanitor } from '#aws/volumes/janitor.ts';
import { createEbsSnapshotOperations } from '#aws/volumes/open.ts';
import { startEbsSnapshots } from '#aws/volumes/snapshots.ts';
import { listSetKmsKeys } from '#core/rotation/node-keys.ts';
import type { PendingSnapshot } from '#core/sets/volumes.ts';
import { findEbsVolume } from '#core/sets/volumes-ebs.ts';
import { parseVolumeReading } from '#protocols/schema/volumes.ts';
import { createFakeEc2 } from '../../fakes/volumes/ec2.ts';

const KEY = 'arn:aws:kms:eu-central-1:111111111111:key/11111111-1111-1111-1111-111111111111';
const PARTICIPANT = 'vol-0000000a';
const SEQUENCER = 'vol-0000000b';
const OTHER = 'vol-0000000c';
const attempt = { network: 'acme', node: 'node-1', slot: 'slot-1', fence: 1 };
const reading = { status: 'known', role: 'participant', identity: null, counters: [] };

/** An instance with a volume for each database and one that no run may touch. */
function fixture() {
  const ec2 = createFakeEc2();
  const on = (device: string) => ({ instance: 'i-00000001', device });
  ec2.volumes.set(PARTICIPANT, { ...on('/dev/sdf'), key: KEY });
  ec2.volumes.set(SEQUENCER, { ...on('/dev/sdg'), type: 'gp2' });
  ec2.volumes.set(OTHER, on('/dev/sdh'));
  const pauses: number[] = [];
  const pause = async (seconds: number) => void pauses.push(seconds);
  const reach = { ...createEc2Deps('eu-central-1', ec2.config), pause };
  const begun: PendingSnapshot[] = [];
  const onBegun = (snapshot: PendingSnapshot) => void begun.push(snapshot);
  const cut = (ids: readonly string[], { readyWithin = 3600, signal = new AbortController().signal } = {}) =>
    startEbsSnapshots(
      ids.map((ebs) => ({ ebs, readyWithin })),
      reach,
      { attempt, signal, onBegun },
    );
  const creations = () => ec2.log.filter((action) => action.startsWith('Create'));
  return { ec2, reach, pauses, begun, cut, creations };
}

describe('snapshots of EBS volumes', () => {
  test('an EC2 instance’s configured EBS volumes are snapshotted in one call, without its other volumes', async () => {
    const { ec2, begun, cut, creations } = fixture();
    const snapshots = await cut([PARTICIPANT, SEQUENCER]);
    expect(creations()).toEqual(['CreateSnapshots']);
    expect([...ec2.snapshots.values()].map(({ volume }) => volume)).toEqual([PARTICIPANT, SEQUENCER]);
    expect([...snapshots.values()]).toEqual(begun);
  });

  test('EBS volumes on different EC2 instances are snapshotted in separate calls', async () => {
    const { ec2, cut, creations } = fixture();
    ec2.volumes.set(SEQUENCER, { instance: 'i-00000002', device: '/dev/sdf' });
    expect([...(await cut([PARTICIPANT, SEQUENCER])).keys()]).toEqual([PARTICIPANT, SEQUENCER]);
    expect(creations()).toEqual(['CreateSnapshot', 'CreateSnapshot']);
  });

  test('an EBS backup keeps no snapshot of an unrelated volume that was attached during the backup', async () => {
    const { ec2, cut } = fixture();
    ec2.refuse = (action) => {
      if (action === 'CreateSnapshots') ec2.volumes.set('vol-0000000d', { instance: 'i-00000001', device: '/dev/sdi' });
      return undefined;
    };
    await cut([PARTICIPANT, SEQUENCER]);
    expect([...ec2.snapshots.values()].map(({ volume }) => volume)).toEqual([PARTICIPANT, SEQUENCER]);
  });

  test('an EBS backup records the settings and KMS key needed to recreate the volume', async () => {
    const { ec2, cut, pauses } = fixture();
    ec2.course = [{ status: 'pending', progress: '40%' }, { status: 'completed' }];
    const snapshot = (await cut([PARTICIPANT])).get(PARTICIPANT);
    const messages: string[] = [];
    const file = await snapshot?.waitUntilReady(reading, (line) => messages.push(line));
    expect([messages, pauses]).toEqual([[`snapshot of ${PARTICIPANT}: pending, 40%`], [10]]);
    const facts = Object.fromEntries(Object.entries(file?.notes ?? {}).map(([name, text]) => [`db.${name}`, text]));
    expect(findEbsVolume({ facts }, 'db')).toEqual({
      id: PARTICIPANT,
      region: 'eu-central-1',
      zone: 'eu-central-1a',
      instance: 'i-00000001',
      device: '/dev/sdf',
      type: 'gp3',
      gibibytes: 500,
      iops: 3000,
      throughput: 125,
      key: KEY,
    });
    expect(listSetKmsKeys(facts)).toEqual([KEY]);
    expect(parseVolumeReading(file?.bytes ?? Buffer.of())).toEqual(reading);
  });

  test.each([
    ['ConcurrentSnapshotLimitExceeded', 'VolumeBusy'],
    ['SnapshotLimitExceeded', 'EbsSnapshotsFull'],
    ['UnauthorizedOperation', 'Ec2Refused'],
    ['InternalError', 'Ec2Unavailable'],
  ])('the EC2 error %s is reported as %s, and is not retried', async (code, name) => {
    const { ec2, cut, creations } = fixture();
    ec2.refuse = (action) => (action === 'CreateSnapshot' ? code : undefined);
    await expect(cut([PARTICIPANT])).rejects.toMatchObject({ name });
    expect(creations()).toHaveLength(1);
  });

  test('an EBS snapshot limit per volume is not reported as an account limit', async () => {
    const { ec2, cut } = fixture();
    ec2.refuse = (action) => (action === 'CreateSnapshots' ? 'ConcurrentSnapshotLimitExceeded' : undefined);
    await expect(cut([PARTICIPANT, SEQUENCER])).rejects.toThrow(`one of ${PARTICIPANT}, ${SEQUENCER} has`);
  });

  test.each(['RequestLimitExceeded', 'SnapshotCreationPerVolumeRateExceeded'])(
    'an EBS snapshot is retried after %s, but not forever',
    async (code) => {
      const { ec2, cut, pauses } = fixture();
      let times = 2;
      ec2.refuse = (action) => (action === 'CreateSnapshot' && times-- > 0 ? code : undefined);
      expect((await cut([PARTICIPANT])).size).toBe(1);
      expect(pauses).toEqual([15, 15]);
      times = Infinity;
      await expect(cut([PARTICIPANT])).rejects.toMatchObject({ name: 'Ec2Unavailable' });
    },
  );

  test('a failed snapshot is reported with the reason from AWS', async () => {
    const { ec2, cut } = fixture();
    ec2.course = [{ status: 'pending' }, { status: 'error', statusMessage: 'Given key ID is not accessible' }];
    const snapshot = (await cut([PARTICIPANT])).get(PARTICIPANT);
    await expect(snapshot?.waitUntilReady()).rejects.toThrow(/failed: Given key ID is not accessible$/);
  });

  test('a snapshot that takes too long is reported with its progress', async () => {
    const { ec2, cut, pauses } = fixture();
    ec2.course = [{ status: 'pending', progress: '7%' }];
    const snapshot = (await cut([PARTICIPANT], { readyWithin: 60 })).get(PARTICIPANT);
    await expect(snapshot?.waitUntilReady()).rejects.toMatchObject({
      name: 'EbsSnapshotLate',
      message: expect.stringMatching(/7%$/),
    });
    expect(pauses).toHaveLength(6);
  });

  test('waiting for a snapshot stops when the run is aborted', async () => {
    const { ec2, cut } = fixture();
    ec2.course = [{ status: 'pending' }];
    const run = new AbortController();
    const snapshot = (await cut([PARTICIPANT], { signal: run.signal })).get(PARTICIPANT);
    const reason = new Error('the run was stopped');
    await expect(snapshot?.waitUntilReady({}, () => run.abort(reason))).rejects.toBe(reason);
  });
});

describe('cleanup of EBS snapshots', () => {
  test('listing a node’s EBS snapshots returns only that node’s, and whether each is ready', async () => {
    const { ec2, reach, cut } = fixture();
    await cut([PARTICIPANT]);
    ec2.course = [{ status: 'error' }];
    await cut([SEQUENCER]);
    const listed = { kind: 'volume', slot: 'slot-1', fence: 1 };
    expect(await createEbsJanitor('acme', reach).list('node-1')).toEqual([
      { ...listed, id: 'eu-central-1/snap-00000001', isReady: true },
      { ...listed, id: 'eu-central-1/snap-00000002', isReady: false },
    ]);
    expect(await createEbsJanitor('acme', reach).list('node-2')).toEqual([]);
    expect(await createEbsJanitor('other', reach).list('node-1')).toEqual([]);
  });

  test('cleanup deletes an EBS snapshot, or reports that a machine image (AMI) still uses it', async () => {
    const { ec2, reach, cut } = fixture();
    await cut([PARTICIPANT]);
    const janitor = createEbsJanitor('acme', reach);
    const [snapshot] = await janitor.list('node-1');
    if (snapshot === undefined) throw new Error('there is one');
    ec2.refuse = (action) => (action === 'DeleteSnapshot' ? 'InvalidSnapshot.InUse' : undefined);
    expect(await janitor.remove(snapshot)).toBe('busy');
    ec2.refuse = () => undefined;
    expect([await janitor.remove(snapshot), await janitor.remove(snapshot), ec2.snapshots.size]).toEqual([
      undefined,
      undefined,
      0,
    ]);
  });
});

describe('checking an EC2 volume before the writers stop', () => {
  const look = (ec2: ReturnType<typeof createFakeEc2>, ebs: string, serverAddress?: string) =>
    createEbsSnapshotOperations((region) => createEc2Deps(region, ec2.config)).look(
      { ebs, region: 'eu-central-1', readyWithin: 60 },
      serverAddress,
    );

  function createInstances() {
    const { ec2 } = fixture();
    ec2.instances.set('i-00000001', { vpc: 'vpc-1', address: '10.0.0.1' });
    ec2.instances.set('i-00000002', { vpc: 'vpc-1', address: '10.0.0.2' });
    ec2.instances.set('i-00000003', { vpc: 'vpc-2', address: '172.17.0.2' });
    return ec2;
  }

  test('an EBS volume is refused if its database answers from another instance', async () => {
    await expect(look(createInstances(), PARTICIPANT, '10.0.0.2')).rejects.toMatchObject({
      name: 'WrongVolume',
      message: expect.stringMatching(/i-00000001, .* i-00000002$/),
    });
  });

  test.each([
    ['its own instance', '10.0.0.1'],
    ['a container whose address an instance in another VPC has too', '172.17.0.2'],
    ['the loopback address', '127.0.0.1'],
    ['an IPv6 address', '::1'],
    ['a socket', 'socket'],
  ])('an EBS volume is accepted if its database answers from %s', async (_, address) => {
    await expect(look(createInstances(), PARTICIPANT, address)).resolves.toEqual([]);
  });

  test('an EBS volume is accepted as not checked if EC2 refuses to look for its database’s instance', async () => {
    const ec2 = createInstances();
    ec2.refuse = (action, { Filter }) =>
      action === 'DescribeInstances' && Filter ? 'InvalidParameterValue' : undefined;
    expect(await look(ec2, PARTICIPANT, '10.0.0.2')).toMatchObject([{ problem: 'Ec2Refused', isSkipped: true }]);
  });

  test('checking that an attached EBS volume can be backed up takes no snapshot', async () => {
    const { ec2 } = fixture();
    await look(ec2, PARTICIPANT);
    expect(ec2.snapshots.size).toBe(0);
  });

  test('an EBS volume that does not exist is refused for backup', async () => {
    await expect(look(fixture().ec2, 'vol-12345678')).rejects.toThrow(/vol-12345678' does not exist/);
  });

  test('a detached EBS volume, such as the old one after a restore, is refused for backup', async () => {
    const { ec2 } = fixture();
    ec2.volumes.set(PARTICIPANT, {});
    await expect(look(ec2, PARTICIPANT)).rejects.toMatchObject({ name: 'VolumeDetached' });
  });

  test('the EBS volume check refuses a volume that this user may not snapshot', async () => {
    const { ec2 } = fixture();
    ec2.refuse = (action) => (action === 'CreateSnapshot' ? 'UnauthorizedOperation' : undefined);
    await expect(look(ec2, PARTICIPANT)).rejects.toMatchObject({ name: 'Ec2Refused' });
  });

  test('checking an EBS volume before backup points out if it is an instance’s boot volume', async () => {
    const { ec2 } = fixture();
    ec2.boot = PARTICIPANT;
    await expect(look(ec2, PARTICIPANT)).rejects.toMatchObject({ name: 'BootVolume' });
  });
});
