import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import {
  AttachVolumeCommand,
  CreateVolumeCommand,
  DeleteSnapshotCommand,
  DescribeSnapshotsCommand,
  DescribeVolumesCommand,
  EC2Client,
  RunInstancesCommand,
} from '@aws-sdk/client-ec2';
import { CreateKeyCommand, KMSClient } from '@aws-sdk/client-kms';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { RestorePlan } from '#core/restore/plan.ts';
import { isByHand } from '#core/restore/steps.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { describeWithEmulator, findEmulatorBin } from '#test/support/emulators/emulator.ts';
import { type Moto, startMoto } from '#test/support/emulators/moto.ts';
import type { Operator } from '#test/support/restore/recover.ts';
import { recover } from '#test/support/restore/recover.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';
import { appendEvent, queryValue, startVolumeDatabases } from '#test/support/sets/volume-databases.ts';

const ZONE = 'us-east-1b';

describeWithEmulator('moto', 'databases on EBS volumes, on the Moto emulator', (python) => {
  const before = { ...process.env };
  let moto: Moto;
  let server: ThrowawayPostgres;
  let folder = '';
  let lastEvent = 1000;
  let ec2: EC2Client;
  let kms: KMSClient;
  /** By component. */
  const volumes = { participant: '', sequencer: '' };
  const cli = async (...args: string[]) => {
    const { exit, json, stdout, stderr } = await runCli([...args, '--json'], { cwd: folder });
    if (stdout === '') throw new Error(stderr);
    return { exit, json: json() };
  };
  const snapshots = async () => {
    const ours = { OwnerIds: ['self'], Filters: [{ Name: 'tag:ledgerhold:node', Values: ['node-1'] }] };
    const { Snapshots = [] } = await ec2.send(new DescribeSnapshotsCommand(ours));
    return Snapshots.map(({ SnapshotId = '', VolumeId }) => ({ id: SnapshotId, volume: VolumeId }));
  };
  const attached = async () => {
    const { Volumes = [] } = await ec2.send(new DescribeVolumesCommand({}));
    return new Map(Volumes.flatMap(({ Attachments: [at] = [], ...each }) => (at?.Device ? [[at.Device, each]] : [])));
  };

  const configure = (quiesce = "quiesce: { stop: 'true', start: 'true' }") => {
    const on = (component: keyof typeof volumes) =>
      `volume: { ebs: ${volumes[component]}, region: ${moto.connection.region} }`;
    return writeFile(
      join(folder, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: node-1
    protocol: canton
    ${quiesce}
    components:
      participant: { postgres: { url: { env: PARTICIPANT }, ${on('participant')} } }
      sequencer: { postgres: { url: { env: SEQUENCER }, ${on('sequencer')} } }
`,
    );
  };

  beforeAll(async () => {
    [moto, server] = await Promise.all([startMoto(python, []), startVolumeDatabases()]);
    await queryValue(
      server.url('participant'),
      'CREATE TABLE lapi_ledger_end_synchronizer_index (synchronizer_id int, record_time bigint)',
    );
    await appendEvent(server, lastEvent);
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-ebs-'));
    const { endpoint, region } = moto.connection;
    Object.assign(process.env, {
      AWS_ENDPOINT_URL: endpoint,
      AWS_REGION: region,
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_ACCESS_KEY_ID: 'any',
      AWS_SECRET_ACCESS_KEY: 'any',
      PARTICIPANT: server.url('participant'),
      SEQUENCER: server.url('sequencer'),
    });
    [ec2, kms] = [new EC2Client(moto.connection), new KMSClient(moto.connection)];
    const { KeyMetadata } = await kms.send(new CreateKeyCommand({}));
    const machine = { ImageId: 'ami-12c6146b', MinCount: 1, MaxCount: 1, Placement: { AvailabilityZone: ZONE } };
    const { Instances: [instance] = [] } = await ec2.send(new RunInstancesCommand(machine));
    for (const [component, Device, more] of [
      ['participant', '/dev/sdf', { Encrypted: true, KmsKeyId: KeyMetadata?.Arn }],
      ['sequencer', '/dev/sdg', {}],
      ['other', '/dev/sdh', {}],
    ] as const) {
      const wanted = { AvailabilityZone: ZONE, Size: 50, VolumeType: 'gp3', ...more } as const;
      const { VolumeId } = await ec2.send(new CreateVolumeCommand(wanted));
      await ec2.send(new AttachVolumeCommand({ VolumeId, InstanceId: instance?.InstanceId, Device }));
      Object.assign(volumes, { [component]: VolumeId });
    }
    await generateSigningKeyFile(join(folder, 'signing-key.pem'));
    await configure();
  });
  afterAll(async () => {
    process.env = before;
    for (const client of [ec2, kms]) client?.destroy();
    await moto?.[Symbol.asyncDispose]();
    await server?.stop();
    await rm(folder, { recursive: true, force: true });
  });

  test('`doctor` fails until a person has confirmed a volume that the server cannot name', async () => {
    expect(JSON.stringify((await cli('doctor')).json)).toContain('VOLUME_UNCONFIRMED');

    const config = await readFile(join(folder, 'ledgerhold.yaml'), 'utf8');
    await writeFile(join(folder, 'confirmed.yaml'), config.replaceAll('volume: {', 'volume: { hasWal: true,'));
    const confirmed = JSON.stringify((await cli('doctor', '--config', 'confirmed.yaml')).json);
    expect(confirmed).toContain('backed up by snapshots');
    expect(confirmed).not.toContain('VOLUME_UNCONFIRMED');
  });

  test('EBS volumes are snapshotted together, and recovered with the commands that `restore run` prints', async () => {
    const earlier = (await snapshots()).map(({ id }) => id);
    expect(await cli('backup')).toMatchObject({ exit: 0, json: { verdict: 'proven' } });
    const taken = (await snapshots()).filter(({ id }) => !earlier.includes(id));
    expect(taken.map(({ volume }) => volume).sort()).toEqual([volumes.participant, volumes.sequencer].sort());
    expect(await cli('verify', '--deep')).toMatchObject({ exit: 0, json: { code: 'PROVEN_DEEP' } });

    const deployment = 'deployment: { systemd: { units: [participant, sequencer, app] } }';
    await configure(deployment);
    await writeFile(join(folder, 'systemctl'), '#!/bin/sh\n', { mode: 0o755 });
    const env = { ...process.env, PATH: [folder, findEmulatorBin('aws-cli'), process.env['PATH']].join(delimiter) };
    const { seq } = (await cli('restore', 'plan', '--out', 'plan.json')).json['plan'] as RestorePlan;
    const replaceVolumes: Operator[string] = async ({ directions }) => {
      for (const { run } of directions.filter((each) => !isByHand(each)))
        await promisify(execFile)('sh', ['-ec', run], { cwd: folder, env });
      const now = await attached();
      for (const [device, component] of [
        ['/dev/sdf', 'participant'],
        ['/dev/sdg', 'sequencer'],
      ] as const) {
        const snapshot = taken.find(({ volume }) => volume === volumes[component])?.id;
        expect(now.get(device)).toMatchObject({ SnapshotId: snapshot, AvailabilityZone: ZONE, VolumeType: 'gp3' });
        const made = (await readFile(join(folder, `${component}-volume-${seq}.txt`), 'utf8')).trim();
        expect(made).toBe(now.get(device)?.VolumeId);
        volumes[component] = made;
      }
      await configure(deployment);
    };
    await using node = new AsyncDisposableStack();
    const { asked } = await recover(
      (args) => runCli(args, { cwd: folder, env }),
      ['plan.json', '--timeout', '2 minutes'],
      {
        [`volumes-node-1-${seq}`]: replaceVolumes,
        'outside-members': () => {},
        'additions-node-1': async () => {
          expect((await cli('restore', 'check', 'plan.json')).json['steps']).toContainEqual(
            expect.objectContaining({ id: 'catch-up-node-1', state: 'not-done' }),
          );
          for (const name of ['participant', 'sequencer'])
            node.adopt(await connectPostgres(server.url(name)), (each) => each.end());
          // Later than Canton's tolerance for ledger times.
          lastEvent = (Date.now() + 61_000) * 1000;
          await appendEvent(server, lastEvent);
          await queryValue(
            server.url('participant'),
            `INSERT INTO lapi_ledger_end_synchronizer_index VALUES (1, ${lastEvent})`,
          );
        },
      },
    );
    expect(asked).toContain('additions-node-1');
    const { participant } = volumes;
    volumes.participant = taken[0]?.volume ?? '';
    await configure();
    volumes.participant = participant;
    expect(await cli('backup')).toMatchObject({ json: { code: 'VOLUME_DETACHED' } });
  });

  test('EBS snapshots of a node under write load make a consistent backup', async () => {
    await configure('');
    const earlier = (await snapshots()).length;
    let isWriting = true;
    const writing = (async () => {
      for (let at = lastEvent + 1; isWriting; at += 1) await appendEvent(server, at).then(() => sleep(100));
    })();
    const backup = await cli('backup').finally(() => (isWriting = false));
    await writing;
    expect(backup).toMatchObject({ exit: 0, json: { verdict: 'proven' } });
    const taken = (await snapshots()).slice(earlier).map(({ volume }) => volume);
    expect(taken).toEqual([volumes.participant, volumes.sequencer]);
    expect(await cli('verify', '--deep')).toMatchObject({ exit: 0, json: { code: 'PROVEN_DEEP' } });
    const old = (await snapshots()).map(({ id }) => id);
    expect(await cli('backup')).toMatchObject({ exit: 0 });
    const config = await readFile(join(folder, 'ledgerhold.yaml'), 'utf8');
    await writeFile(join(folder, 'keeping.yaml'), `${config}retention: { keepLast: 1 }\n`);
    await runCli(['serve', '--once', '--config', 'keeping.yaml'], { cwd: folder });
    const left = (await snapshots()).map(({ id }) => id);
    const kept = left.filter((id) => !old.includes(id));
    // The other two are those of the backup that was restored, which retention keeps.
    expect([kept.length, left.length]).toEqual([2, 4]);
    await ec2.send(new DeleteSnapshotCommand({ SnapshotId: kept[0] }));
    const { exit, json } = await cli('verify', '--deep');
    const gone = { code: 'VOLUME_GONE', text: expect.stringContaining(`${kept[0]} is gone`) };
    expect([exit, json]).toEqual([
      1,
      expect.objectContaining({ sets: [expect.objectContaining({ findings: [expect.objectContaining(gone)] })] }),
    ]);
  });
});
