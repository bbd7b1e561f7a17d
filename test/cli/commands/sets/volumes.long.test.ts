import { execFile } from 'node:child_process';
import { chmod, mkdir, mkdtemp, readdir, readFile, rename, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';
import {
  appendEvent,
  CRASH_SAFE_SETTINGS,
  queryValue,
  startVolumeDatabases,
} from '#test/support/sets/volume-databases.ts';

const run = promisify(execFile);
describeWithPostgres('a database on a persistent volume', () => {
  let server: ThrowawayPostgres;
  let folder = '';
  let restored: (() => Promise<unknown>) | undefined;
  const inCluster = (name: string) => join(folder, 'cluster', name);
  const env = () => ({
    ...process.env,
    CLUSTER: inCluster(''),
    PATH: `${folder}:${process.env['PATH']}`,
    PARTICIPANT: server.url('participant'),
    SEQUENCER: server.url('sequencer'),
  });
  const cli = async (...args: string[]) => {
    const { exit, json, stderr } = await runCli([...args, '--json'], { cwd: folder, env: env() });
    return { exit, json: json(), stderr };
  };
  const snapshots = async () => (await readdir(inCluster('snapshots'))).filter((file) => file.endsWith('.json'));

  beforeAll(async () => {
    server = await startVolumeDatabases();
    await appendEvent(server, 1000);
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-volumes-'));
    await chmod(folder, 0o755);
    await mkdir(inCluster('claims'), { recursive: true });
    await mkdir(inCluster('snapshots'));
    await symlink(server.socketDir, inCluster('claims/pg-data'));
    await generateSigningKeyFile(join(folder, 'signing-key.pem'));
    const kubectl = resolve('test/io/volumes/kubectl.mjs');
    await writeFile(join(folder, 'kubectl'), `#!/bin/sh\nexec '${process.execPath}' '${kubectl}' "$@"\n`, {
      mode: 0o755,
    });
    const volume = 'volume: { namespace: canton, claim: pg-data }';
    await writeFile(
      join(folder, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: node-1
    protocol: canton
    quiesce: { stop: 'true', start: 'true' }
    components:
      participant: { postgres: { url: { env: PARTICIPANT }, ${volume} } }
      sequencer: { postgres: { url: { env: SEQUENCER } } }
`,
    );
  });
  afterAll(async () => {
    await restored?.();
    await server.stop();
    await rm(folder, { recursive: true, force: true });
  });

  test('a volume backup is refused while a client can write to it, and no snapshot is left', async () => {
    const before = await snapshots();
    const writer = await connectPostgres(`${server.url('participant')}?application_name=forgotten`);
    const { json } = await cli('backup');
    await writer.end();
    expect(json).toMatchObject({ code: 'NOT_QUIET', error: { message: expect.stringContaining('forgotten') } });
    expect(await snapshots()).toEqual(before);
  });

  test.each([
    ['fsync', { ...CRASH_SAFE_SETTINGS, fsync: 'off' }],
    ['full_page_writes', { ...CRASH_SAFE_SETTINGS, full_page_writes: 'off' }],
  ])('a volume backup is refused before stopping the node if PostgreSQL has %s off', async (name, settings) => {
    const other = await startTestPostgres({ settings });
    const participant = { PARTICIPANT: other.url('postgres') };
    const { json } = await runCli(['backup', '--json'], { cwd: folder, env: { ...env(), ...participant } });
    await other.stop();
    expect(json()).toMatchObject({ code: 'VOLUME_NOT_WHOLE', error: { message: expect.stringContaining(name) } });
  });

  test.each([
    ['no-rights', 'may not create volumesnapshots'],
    ['no-class', 'no default VolumeSnapshotClass'],
    ['no-pod', 'no running pod mounts it'],
    ['a-failover', 'answers from the pod postgres-1, which does not mount it'],
  ])('a volume backup is refused before stopping the node in a Kubernetes cluster with %s', async (flag, why) => {
    const config = await readFile(join(folder, 'ledgerhold.yaml'), 'utf8');
    await writeFile(join(folder, 'stop.yaml'), config.replace("stop: 'true'", 'stop: touch stopped'));
    await writeFile(inCluster(flag), '');
    const { json } = await cli('backup', '--config', 'stop.yaml');
    await rm(inCluster(flag));
    expect(json).toMatchObject({ code: 'CANNOT_SNAPSHOT', error: { message: expect.stringContaining(why) } });
    expect(await readdir(folder)).not.toContain('stopped');
  });

  test('a volume backup is refused if its server has pg_wal on another volume', async () => {
    const other = await startTestPostgres({ settings: CRASH_SAFE_SETTINGS });
    const log = join(other.socketDir, 'data', 'pg_wal');
    await rename(log, `${log}-old`);
    const elsewhere = await mkdtemp('/dev/shm/ledgerhold-wal-');
    await symlink(elsewhere, log);
    const { json } = await runCli(['backup', '--json'], {
      cwd: folder,
      env: { ...env(), PARTICIPANT: other.url('postgres') },
    });
    await rm(log);
    await rm(elsewhere, { recursive: true });
    await rename(`${log}-old`, log);
    await other.stop();
    expect(json()).toMatchObject({ code: 'VOLUME_NOT_WHOLE', error: { message: expect.stringContaining('pg_wal') } });
  });

  test('a volume backup is refused if it cannot tell which of a pod’s two volumes holds the WAL', async () => {
    const admin = await connectPostgres(server.url('postgres'));
    await admin.query(`CREATE ROLE reader LOGIN PASSWORD '${server.password}' IN ROLE pg_read_all_data`);
    await admin.end();
    const options = {
      cwd: folder,
      env: { ...env(), PARTICIPANT: server.url('participant').replace('//postgres:', '//reader:') },
    };
    expect((await runCli(['doctor', '--json'], options)).stdout).toContain('cannot see whether `pg_wal`');
    await mkdir(inCluster('claims/pg-wal'));
    const refused = await runCli(['backup', '--json'], options);
    const config = await readFile(join(folder, 'ledgerhold.yaml'), 'utf8');
    await writeFile(join(folder, 'wal.yaml'), config.replace('claim: pg-data', '$&, hasWal: true'));
    const confirmed = await runCli(['doctor', '--json', '--config', 'wal.yaml'], options);
    await rm(inCluster('claims/pg-wal'), { recursive: true });
    expect(refused.json()).toMatchObject({
      code: 'CANNOT_SNAPSHOT',
      error: { message: expect.stringContaining('also mounts pg-wal') },
    });
    expect(confirmed.stdout).toContain('backed up by snapshots');
    expect(confirmed.stdout).not.toContain('cannot see whether');
  });

  test('two databases on one volume share one snapshot, taken while a writer is connected', async () => {
    const config = (await readFile(join(folder, 'ledgerhold.yaml'), 'utf8'))
      .replace(/ +quiesce.*\n/, '')
      .replace('./vault', './running-vault')
      .replace('env: SEQUENCER }', '$&, volume: { namespace: canton, claim: pg-data }');
    await writeFile(join(folder, 'running.yaml'), config);
    const run = (...args: string[]) => cli(...args, '--config', 'running.yaml');
    const writer = await connectPostgres(server.url('participant'));
    const backup = await run('backup');
    await writer.end();
    expect(backup).toMatchObject({ exit: 0, json: { verdict: 'proven' } });
    const [snapshot = '', ...others] = await snapshots();
    expect(others).toEqual([]);
    expect(await run('verify', '--deep')).toMatchObject({ exit: 0, json: { code: 'PROVEN_DEEP' } });
    expect(await run('restore', 'plan', '--out', 'running.json')).toMatchObject({ exit: 0 });
    expect(await run('restore', 'apply', 'running.json', '--fenced')).toMatchObject({ json: { code: 'RESTORED' } });
    await rm(inCluster(`snapshots/${snapshot}`));
    const { exit, json } = await run('restore', 'plan', '--out', 'gone.json');
    expect([exit === 0, JSON.stringify(json)]).toEqual([false, expect.stringContaining('is gone')]);
  });

  test('if one volume’s snapshot times out, the backup deletes the other snapshot or reports it as left', async () => {
    const config = await readFile(join(folder, 'ledgerhold.yaml'), 'utf8');
    const second = 'volume: { namespace: canton, claim: seq-data, readyWithin: 1 second }';
    const both = config.replace('env: SEQUENCER }', `env: SEQUENCER }, ${second}`);
    await writeFile(join(folder, 'two.yaml'), both);
    await mkdir(inCluster('claims/seq-data'));
    await writeFile(inCluster('stuck-seq-data'), '');
    const before = await snapshots();
    const { json, stderr } = await cli('backup', '--config', 'two.yaml');
    expect([json['code'], stderr]).toEqual(['VOLUME_NOT_READY', expect.not.stringContaining('could not be deleted')]);
    expect(await snapshots()).toEqual(before);

    await writeFile(inCluster('locked'), '');
    const locked = await cli('backup', '--config', 'two.yaml');
    await rm(inCluster('locked'));
    const left = (await snapshots()).filter((name) => !before.includes(name));
    expect(left).toHaveLength(2);
    for (const file of left) {
      const name = file.slice(0, -'.json'.length);
      expect(locked.stderr).toContain(`canton/${name} of this run could not be deleted`);
      for (const each of [file, name]) await rm(inCluster(`snapshots/${each}`), { recursive: true });
    }
  });

  test('a database on a volume is restored by the plan’s commands, and verified before the node starts', async () => {
    expect(await cli('backup')).toMatchObject({ exit: 0, json: { verdict: 'proven' } });
    expect(await snapshots()).toHaveLength(1);
    expect(await cli('verify', '--deep')).toMatchObject({ exit: 0, json: { code: 'PROVEN_DEEP' } });
    const [snapshot = ''] = await snapshots();
    await rename(inCluster(`snapshots/${snapshot}`), inCluster('lost'));
    for (const args of [['verify', '--deep'], ['verify'], ['list']])
      expect(await cli(...args)).toMatchObject({ exit: 1, json: { sets: [{ findings: [{ code: 'VOLUME_GONE' }] }] } });
    await rename(inCluster('lost'), inCluster(`snapshots/${snapshot}`));
    const without = await runCli(['verify', '--deep', '--json'], { cwd: folder, env: { ...env(), PATH: '/nowhere' } });
    expect([without.exit, without.json()]).toMatchObject([3, { sets: [{ findings: [{ code: 'VOLUME_UNSEEN' }] }] }]);
    await appendEvent(server, 2000);

    const planned = await cli('restore', 'plan', '--out', 'plan.json');
    expect(planned.exit).toBe(0);
    const plan = planned.json['plan'] as RestorePlan;
    expect(plan.components.map(({ target }) => target.kind)).toEqual(['volume', 'database']);
    expect(await cli('restore', 'apply', 'plan.json', '--fenced')).toMatchObject({
      exit: 5,
      json: { code: 'VOLUME_NOT_BACK', error: { message: expect.stringContaining('participant') } },
    });

    const { port, tools } = server;
    const { uid, gid } = await stat(join(server.socketDir, 'data'));
    await server.stop();
    // This deletes the server's files. The old volume is still there.
    await rm(inCluster('claims/pg-data'));
    await mkdir(inCluster('claims/pg-data'));
    for (const { run: line } of plan.deployment.stop.filter((step) => !step.run.startsWith('#'))) {
      const [program, ...words] = line.split(' ');
      if (program === 'ledgerhold') expect((await cli(...words)).exit).toBe(0);
      else await run('sh', ['-ec', line], { cwd: folder, env: env() });
    }
    const volume = inCluster('claims/pg-data');
    const control = (...words: string[]) =>
      run(join(tools, 'pg_ctl'), ['-D', join(volume, 'data'), '-w', ...words], { uid, gid, cwd: volume });
    await rm(join(volume, 'data', 'postmaster.pid'), { force: true });
    await control(
      '-l',
      join(volume, 'restored.log'),
      '-o',
      `-p ${port} -k ${volume} -c listen_addresses=127.0.0.1`,
      'start',
    );
    restored = () => control('-m', 'immediate', 'stop');

    expect(await cli('restore', 'apply', 'plan.json')).toMatchObject({ exit: 5, json: { code: 'FENCE_MISSING' } });
    expect(await cli('restore', 'apply', 'plan.json', '--fenced')).toMatchObject({
      exit: 0,
      json: { code: 'RESTORED' },
    });
    expect(await queryValue(server.url('sequencer'), 'SELECT max(height) AS value FROM seq_block_height')).toBe('1000');
    // The sequencer is dumped, but from the same server.
    expect(await cli('restore', 'plan', '--only', 'participant')).toMatchObject({
      exit: 5,
      json: { code: 'VOLUME_SHARED' },
    });
    const neighbour =
      '  - { name: node-2, protocol: canton, components: { participant: { postgres: { url: { env: SEQUENCER } } } } }';
    await writeFile(
      join(folder, 'shared.yaml'),
      `${await readFile(join(folder, 'ledgerhold.yaml'), 'utf8')}${neighbour}\n`,
    );
    const shared = await cli('restore', 'plan', '--node', 'node-1', '--config', 'shared.yaml', '--out', 'shared.json');
    expect((shared.json['plan'] as RestorePlan).deployment.stop[1]?.run).toMatch(/^# stop node-2/);
    expect(JSON.parse(await readFile(join(folder, 'participant-claim-1.json'), 'utf8')).kind).toBe(
      'PersistentVolumeClaim',
    );
  });
});
