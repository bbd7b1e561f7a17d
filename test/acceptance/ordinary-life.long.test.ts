import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdir } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { runCli } from '../support/cli/cli.ts';
import { type CliFixture, runJson, startCliFixture, waitForResult } from '../support/cli/fixture.ts';
import { type Loopback, readRequestBody, serve } from '../support/loopback.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { pollUntilDefined } from '../support/processes.ts';
import { connectPostgres } from '../support/sets/demo-network.ts';

const DAY_MS = 86_400_000;

describeWithPostgres('a running serve', () => {
  let fixture: CliFixture;
  let pager: Loopback;
  let service: ChildProcess | undefined;
  let log = '';
  let pingedAt = 0;
  const notifications: unknown[] = [];
  /** The database's first address. It can be closed without stopping the server. */
  const oldAddress = createServer((socket) =>
    pipeline(socket, connect(fixture.network.server.port, '127.0.0.1'), socket, () => {}),
  );
  const openOldAddress = (port = 0) => once(oldAddress.listen(port, '127.0.0.1'), 'listening');
  const waitUntil = (what: string, isMet: () => Promise<boolean> | boolean) =>
    pollUntilDefined(async () => (await isMet()) || undefined, what, 250);
  const readNewest = () => findNewestManifest(createFolderVault(join(fixture.folder, 'vault')), 'validator-1');

  async function restartServe(env: Record<string, string> = {}): Promise<void> {
    if (service?.kill('SIGTERM')) await waitForResult(service);
    service = fixture.start(['serve'], env);
    service.stderr?.on('data', (text) => (log += text));
  }

  /** Resolves when the checks after that backup have passed, which a ping shows. */
  async function expectBackup(seq: number, facts: object, start: () => Promise<unknown>): Promise<void> {
    await start();
    await waitUntil(`backup ${seq}`, async () => (await readNewest())?.seq === seq);
    const sealedAt = Date.parse((await readNewest())?.sealedAt ?? '');
    await waitUntil('a ping', () => pingedAt > sealedAt);
    expect(await readNewest()).toMatchObject({ reason: 'schedule', facts });
  }

  beforeAll(async () => {
    fixture = await startCliFixture();
    pager = await serve((request, response) => {
      void readRequestBody(request).then((body) => {
        if (request.url === '/ping') pingedAt = Date.now();
        else notifications.push(JSON.parse(body));
        response.end();
      });
    });
    const more = `    every: 1 week
    deployment: { commands: { stop: 'true', start: 'true' } }
notify:
  webhook: { url: '${pager.origin}/hook' }
  deadMansSwitch: { url: '${pager.origin}/ping' }
`;
    await fixture.config('ledgerhold.yaml', fixture.yaml + more);
  });
  afterAll(async () => {
    if (service?.kill('SIGTERM')) await waitForResult(service);
    oldAddress.close();
    await pager[Symbol.asyncDispose]();
    await fixture.stop();
  });

  test('lives through a reboot, an upgrade, a moved database and a rehearsal in silence, and recovers the node', async () => {
    const { folder, network } = fixture;
    await openOldAddress();
    const { port } = oldAddress.address() as AddressInfo;
    const atOldAddress = {
      PARTICIPANT_DB_URL: network.participantUrl.replace(`:${network.server.port}/`, `:${port}/`),
    };
    const options = { cwd: folder, env: { ...process.env, ...fixture.env } };
    const lastWeek = () => new Date(Date.now() - 7 * DAY_MS);
    const first = await runCli(['backup'], { ...options, env: { ...options.env, ...atOldAddress }, now: lastWeek });
    expect(first.exit).toBe(0);

    // The machine was off at its slot, and PostgreSQL starts after serve.
    oldAddress.close();
    await restartServe(atOldAddress);
    await waitUntil('a failed attempt', () => log.includes('is tried again'));
    await expectBackup(2, {}, () => openOldAddress(port));

    const maintenance = ['nodes', 'maintenance', '--reason', 'upgrade', '--for', '1h'];
    expect((await fixture.run(maintenance)).status).toBe(0);
    await network.halt();
    const database = await connectPostgres(network.participantUrl);
    await database.query('CREATE TABLE added_by_the_upgrade (id int)');
    await database.end();
    await network.resume();
    expect((await fixture.run(['nodes', 'end-maintenance'])).status).toBe(0);
    await expectBackup(3, { extra: 'maintenance' }, () => restartServe(atOldAddress));

    oldAddress.close();
    await expectBackup(4, { extra: 'sources' }, restartServe);

    const spare = { cwd: join(folder, 'spare'), env: { ...process.env, XDG_STATE_HOME: join(folder, 'spare-state') } };
    await mkdir(spare.cwd);
    const init = ['init', '--vault', '../vault', '--public-key', '../public-key.pem', '--rehearsal'];
    expect((await runJson(init, spare)).status).toBe(0);
    expect((await runJson(['restore', 'test', '--identity', '../identity.txt'], spare)).status).toBe(0);
    expect((await fixture.run(['verify', '--all'])).status).toBe(0);

    await network.halt();
    let started: Promise<void> | undefined;
    const onStderr = (text: string) => void (/→ .*Start validator-1/.test(text) && (started ??= network.resume()));
    const restore = ['restore', 'run', '--identity', 'identity.txt', '--fenced', '--done', 'additions-validator-1'];
    expect((await runJson(restore, { ...options, onStderr })).json).toMatchObject({ code: 'RECOVERED' });
    await started;

    expect((await fixture.run(['status', '--check'])).json).toMatchObject({ ok: true });
    expect({ notifications, exitCode: service?.exitCode }).toEqual({ notifications: [], exitCode: null });
  });
});
