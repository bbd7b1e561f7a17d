import { mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { type CliFixture, readText, startCliFixture, waitForResult } from '../support/cli/fixture.ts';
import { findResource, renderChart } from '../support/deploy/chart.ts';
import { type Cluster, startPod, stopPod } from '../support/deploy/container.ts';
import { describeWithPrograms } from '../support/deploy/describe.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { pollUntilDefined } from '../support/processes.ts';
import { describeWithMount } from '../support/small-disk.ts';

function defineTests() {
  let fixture: CliFixture;
  let cluster: Cluster;
  let values: { config: string; secrets: string[]; port: number };
  const listClaim = (path = '.') => readdir(join(cluster.folder, 'backup-ledgerhold', path));

  beforeAll(async () => {
    fixture = await startCliFixture();
    const secrets = {
      keys: { 'signing-key.pem': await readText(fixture, 'signing-key.pem') },
      validator: fixture.env,
      identity: { 'identity.txt': await readText(fixture, 'identity.txt') },
    };
    cluster = { folder: await mkdtemp(join(tmpdir(), 'ledgerhold-pod-')), secrets };
    const config = fixture.yaml
      .replace('./vault', '/var/lib/ledgerhold/vault')
      .replace('./signing-key.pem', '/run/secrets/ledgerhold/signing-key.pem')
      .replaceAll('env: ', 'file: /run/secrets/ledgerhold/');
    const [port = 0] = await reserveFreePorts(1);
    values = { config, secrets: ['keys', 'validator'], port };
  });
  afterAll(async () => {
    await fixture.stop();
    await rm(cluster.folder, { recursive: true });
  });

  /** Runs serve's pod until its node can be restored, and resolves to its log. */
  async function serveUntilRestorable(): Promise<Record<string, string>[]> {
    const resources = renderChart(values);
    const pod = startPod(cluster, resources, 'Deployment');
    const result = waitForResult(pod);
    const get = (path = '') => fetch(`http://127.0.0.1:${values.port}${path}`);
    try {
      const metrics = await pollUntilDefined(
        async () => {
          if (pod.exitCode !== null) throw new Error((await result).stderr);
          const text = await get('/metrics').then(
            (response) => response.text(),
            () => '',
          );
          // The check at startup precedes the first backup.
          return text.includes('state="yes"} 1') ? text : undefined;
        },
        'the check after the first backup',
        200,
      );
      const probe = findResource(resources, 'Deployment').spec?.template?.spec.containers[0].livenessProbe;
      expect((await get(probe?.httpGet.path)).status).toBe(200);
      stopPod(pod);
      const { status, stderr } = await result;
      const log = stderr
        .trimEnd()
        .split('\n')
        .map((line) => JSON.parse(line));
      // The image has no server for restore tests.
      expect(log.filter(({ level }) => level !== 'info')).toMatchObject([
        { level: 'warn', message: expect.stringMatching(/^no restore test is scheduled/) },
      ]);
      expect(metrics).toContain('ledgerhold_restorable{network="acme",node="validator-1",state="yes"} 1');
      expect(status).toBe(143);
      return log;
    } finally {
      pod.kill('SIGKILL');
    }
  }

  const restore = (...args: string[]) =>
    waitForResult(startPod(cluster, renderChart({ ...values, restore: { args, identitySecret: 'identity' } }), 'Job'));

  test('`serve` backs up a validator in a pod as a non-root user, and exits on SIGTERM', async () => {
    expect(await serveUntilRestorable()).toContainEqual(
      expect.objectContaining({
        node: 'validator-1',
        message: expect.stringContaining('backup validator-1/1 finished, in order'),
      }),
    );
    expect((await stat(join(cluster.folder, 'backup-ledgerhold/vault'))).uid).toBe(1000);
  });

  test('the `doctor` command passes in the Helm chart’s pod', async () => {
    const doctor = startPod(cluster, renderChart(values), 'Deployment', ['doctor', '--json']);
    expect(await waitForResult(doctor)).toMatchObject({ status: 0, json: { ok: true } });
  });

  test('a Kubernetes Job applies the restore plan that an earlier Job wrote', async () => {
    expect(await restore('plan', '--out', 'plan.json')).toMatchObject({ status: 0 });
    await fixture.network.halt();
    expect(await restore('apply', 'plan.json', '--fenced', '--json')).toMatchObject({
      status: 0,
      json: { code: 'RESTORED' },
    });
  });

  test('a restarted `serve` pod reuses its state folder on the PVC', async () => {
    await serveUntilRestorable();
    expect((await listClaim()).filter((name) => name.startsWith('acme-'))).toHaveLength(1);
  });
}

describeWithPrograms(['helm', 'unshare', 'setpriv'], 'the chart’s pods', () =>
  describeWithMount('with their user and volumes', () => describeWithPostgres('with a running validator', defineTests)),
);
