import { chmod, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createRestoreTests } from '#features/serve/jobs/restore-tests.ts';
import { createSlotSteps } from '#features/serve/slots/steps.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { loadTestContext } from '#test/support/context.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { startTopology, type Topology } from '#test/support/sets/topology.ts';

const STAND_IN = resolve('test/io/volumes/kubectl.mjs');

describeWithPostgres('the volume of CometBFT', () => {
  let network: Topology;
  let folder = '';
  const inCluster = (name: string) => join(folder, 'cluster', name);
  const env = () => {
    return { ...process.env, ...network.env, CLUSTER: inCluster(''), PATH: `${folder}:${process.env['PATH']}` };
  };
  const cli = async (...args: string[]) => {
    const { exit, json } = await runCli([...args, '--json'], { cwd: folder, env: env() });
    return { exit, json: json() };
  };
  const snapshots = async () =>
    (await readdir(inCluster('snapshots'))).flatMap((file) => (file.endsWith('.json') ? [file.slice(0, -5)] : []));
  const config = (claim: string, { more = '', readyWithin = '10 minutes' } = {}) =>
    writeFile(
      join(folder, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
${more}
nodes:
  - name: sv-1
    protocol: splice-sv
    identities: { keptElsewhere: the safe }
    cometbft: { namespace: sv-1, claim: ${claim}, readyWithin: ${readyWithin} }
    components: { ${network.components()} }
`,
    );

  beforeAll(async () => {
    network = await startTopology([
      { name: 'sv-app', role: 'app', reads: 'participant' },
      { name: 'participant', role: 'participant' },
      { name: 'mediator', role: 'mediator' },
      { name: 'sequencer', role: 'sequencer' },
    ]);
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-cometbft-'));
    await mkdir(inCluster('claims/cometbft-data'), { recursive: true });
    await mkdir(inCluster('snapshots'));
    await generateSigningKeyFile(join(folder, 'signing-key.pem'));
    await writeFile(join(folder, 'kubectl'), `#!/bin/sh\nexec '${process.execPath}' '${STAND_IN}' "$@"\n`);
    await chmod(join(folder, 'kubectl'), 0o755);
    await network.event();
  });
  afterAll(async () => {
    await network.stop();
    await rm(folder, { recursive: true });
  });

  test('a backup of a Splice consensus (CometBFT) volume records the Kubernetes claim needed to restore it', async () => {
    await config('cometbft-data');
    const before = await snapshots();
    expect(await cli('backup')).toMatchObject({ exit: 0, json: { verdict: 'proven' } });
    const [snapshot = ''] = (await snapshots()).filter((name) => !before.includes(name));
    expect(await cli('verify', '--deep')).toMatchObject({ exit: 0, json: { code: 'PROVEN_DEEP' } });
    expect(await cli('show', 'latest')).toMatchObject({
      json: {
        signed: { facts: { 'cometbft.volumeSnapshot': `sv-1/${snapshot}`, 'cometbft.deletionPolicy': 'Retain' } },
      },
    });
    expect(await cli('restore', '--only', 'cometbft', '--to', 'claim.json')).toMatchObject({ exit: 0 });
    expect(JSON.parse(await readFile(join(folder, 'claim.json'), 'utf8'))).toMatchObject({
      kind: 'PersistentVolumeClaim',
      metadata: {
        name: 'cometbft-data',
        annotations: { 'ledgerhold/snapshot-handle': `projects/p/snapshots/${snapshot}` },
      },
      spec: {
        accessModes: ['ReadWriteOnce'],
        storageClassName: 'premium',
        volumeMode: 'Filesystem',
        resources: { requests: { storage: '480Gi' } },
        dataSource: { apiGroup: 'snapshot.storage.k8s.io', kind: 'VolumeSnapshot', name: snapshot },
      },
    });
  });

  test('a backup fails if a Kubernetes volume snapshot never becomes ready, and leaves no snapshot', async () => {
    const before = await snapshots();
    await config('cometbft-data', { readyWithin: '1 second' });
    await writeFile(inCluster('slow'), '');
    expect(await cli('backup')).toMatchObject({
      json: { code: 'VOLUME_NOT_READY', error: { message: expect.stringMatching(/the driver has no room$/) } },
    });
    await rm(inCluster('slow'));
    expect(await snapshots()).toEqual(before);
  });

  test('a missing Kubernetes volume of Splice’s consensus engine (CometBFT) is reported', async () => {
    await config('other-data');
    expect(await cli('backup')).toMatchObject({
      json: { code: 'KUBECTL_FAILED', error: { message: expect.stringContaining('"other-data" not found') } },
    });
  });

  test('a Kubernetes volume snapshot is deleted with its backup, and those of kept backups stay', async () => {
    await config('cometbft-data', { more: 'retention: { keepLast: 1 }' });
    expect(await cli('backup')).toMatchObject({ exit: 0 });
    const old = await snapshots();
    expect(await cli('backup')).toMatchObject({ exit: 0 });
    // Retention keeps the newest backup that was read.
    expect(await cli('verify')).toMatchObject({ exit: 0 });
    const { signal } = new AbortController();
    const ctx = await loadTestContext({ cwd: folder, env: env(), signal });
    const serving = { ...ctx, vault: await ctx.openVault() };
    const { retain } = await createSlotSteps(serving, createRestoreTests(serving));
    await writeFile(inCluster('locked'), '');
    await expect(retain('sv-1', signal)).rejects.toThrow('is forbidden');
    expect(await snapshots()).toHaveLength(old.length + 1);
    await rm(inCluster('locked'));
    const [done = ''] = (await retain('sv-1', signal)).done.filter((line) => line.startsWith('snapshots deleted'));
    for (const name of old) expect(done).toContain(`sv-1/${name}`);
    const [last, ...more] = await snapshots();
    expect([old.includes(last ?? ''), more]).toEqual([false, []]);
    const shown = (await cli('show', 'latest')).json['signed'];
    expect(shown).toMatchObject({ facts: { 'cometbft.volumeSnapshot': `sv-1/${last}` } });
  });
});
