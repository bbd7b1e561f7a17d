import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile, rm, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { signWebhookBody } from '#features/serve/notifications/notify.ts';
import { type CliFixture, startCliFixture, waitForResult } from '../../support/cli/fixture.ts';
import { type Loopback, readRequestBody, serve } from '../../support/loopback.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { describeWithMount, withSmallDisk } from '../../support/small-disk.ts';

const run = promisify(execFile);
const built = existsSync(join(import.meta.dirname, '../../../dist/ledgerhold.js'));
const describeHere = built
  ? describeWithPostgres
  : (name: string, tests: () => void) => describe.skip(`${name} (dist is not built)`, tests);

interface Call {
  readonly path: string;
  readonly body: string;
  readonly signature: string | undefined;
  readonly timestamp: string;
}

/** Takes webhooks and pings, and writes them down. */
async function listener(calls: Call[]): Promise<Loopback> {
  return serve((request, response) => {
    const header = (name: string) => request.headers[`ledgerhold-${name}`]?.toString();
    void readRequestBody(request).then((body) => {
      calls.push({
        path: request.url ?? '',
        body,
        signature: header('signature'),
        timestamp: header('timestamp') ?? '',
      });
      response.end();
    });
  });
}

describeHere('serve', () => {
  let fixture: CliFixture;
  let listening: Loopback;
  const calls: Call[] = [];
  const env = { HOOK_SECRET: 'shared' };
  const heard = () => calls.splice(0);
  /** A config with vaults of its own, `<name>-1` and `<name>-2`. */
  const configFor = (name: string, every: string, vault = `./${name}-1`) =>
    fixture.config(
      `${name}.yaml`,
      `${fixture.yaml.replace('protocol: splice\n', `protocol: splice\n    every: ${every}\n`).replace('./vault', vault)}
secondVault: { folder: ./${name}-2 }
retention: { keepLast: 2 }
notify:
  command: ['${process.execPath}', tell.mjs]
  webhook: { url: '${listening.origin}/hook', secret: { env: HOOK_SECRET } }
  deadMansSwitch: { url: '${listening.origin}/ping' }
`,
    );
  const once = (config: string, more = {}) => fixture.run(['serve', '--once', '--config', config], { ...env, ...more });
  const setsIn = async (vault: string) =>
    (await fixture.run(['sets', '--vault', vault])).json['sets'] as { set: string; state: string }[];

  beforeAll(async () => {
    fixture = await startCliFixture();
    listening = await listener(calls);
    await writeFile(
      join(fixture.folder, 'tell.mjs'),
      `import { appendFileSync, readFileSync } from 'node:fs'; appendFileSync('told', readFileSync(0));`,
    );
  });
  afterAll(async () => {
    await listening[Symbol.asyncDispose]();
    await fixture.stop();
  });

  test('serve --once runs the due backups, copies them off-site, and sends the heartbeat', async () => {
    heard();
    const config = await configFor('once', '1 week');
    const { status, json } = await once(config);
    expect({ status, code: json.code, nodes: json['nodes'] }).toMatchObject({
      status: 0,
      code: 'SERVED',
      nodes: [{ node: 'validator-1', state: 'done', outcome: 'sealed', set: 'validator-1/1', verdict: 'proven' }],
    });
    expect(heard().map(({ path }) => path)).toEqual(['/ping']);
    expect((await once(config)).json['nodes']).toMatchObject([{ state: 'done', outcome: 'already' }]);
    const copy = ['verify', '--all', '--vault', './once-2', '--public-key', 'public-key.pem'];
    expect((await fixture.run(copy)).json).toMatchObject({ ok: true, code: 'PROVEN' });
  });

  test('serve runs on schedule, expires old backups in both vaults, and exits with 143 on SIGTERM', async () => {
    const server = fixture.start(['serve', '--config', await configFor('loop', '3 seconds')], env);
    const over = waitForResult(server);
    try {
      await pollUntilDefined(async () => (await setsIn('./loop-2')).length >= 6 || undefined, 'six sets', 500);
    } finally {
      server.kill('SIGTERM');
    }
    expect((await over).status).toBe(143);
    for (const vault of ['./loop-1', './loop-2']) {
      const live = (await setsIn(vault)).filter(({ state }) => state === 'kept').length;
      // What was sealed last may not have been followed by its retention and copy, and the newest read one stays too.
      // A copy that lags may be stopped between the two backups that are kept.
      expect(vault === './loop-1' ? [2, 3, 4] : [1, 2, 3, 4]).toContain(live);
      const proof = ['verify', '--all', '--vault', vault, '--public-key', 'public-key.pem'];
      expect((await fixture.run(proof)).json).toMatchObject({ ok: true });
    }
  });

  test('serve sends notifications when a backup fails and when it succeeds again', async () => {
    heard();
    const config = await configFor('fails', '1 week');
    const failed = await once(config, { PARTICIPANT_DB_URL: fixture.network.server.url('gone') });
    expect({ status: failed.status, code: failed.json.code }).toEqual({ status: 2, code: 'NO_SUCH_DATABASE' });
    const [call, ...more] = heard();
    // A failed run only notifies.
    expect(more.map(({ path }) => path)).toEqual(['/ping']);
    expect(call).toMatchObject({
      path: '/hook',
      signature: signWebhookBody('shared', call?.timestamp ?? '', call?.body ?? ''),
    });
    expect(JSON.parse(call?.body ?? '')).toMatchObject({
      alarm: 'RUN_FAILED',
      level: 'notify',
      state: 'raised',
      node: 'validator-1',
      network: 'acme',
      error: { name: 'NoSuchDatabase' },
    });
    expect((await readFile(join(fixture.folder, 'told'), 'utf8')).split('\n')).toContain(call?.body);

    expect((await once(config)).status).toBe(0);
    expect(heard().map(({ path, body }) => (path === '/hook' ? JSON.parse(body).state : path))).toEqual([
      'cleared',
      '/ping',
    ]);
  });

  describeWithMount('on a small disk', () => {
    test('serve does not start a backup that will not fit on the disk, and continues when there is room', () => {
      const disk = join(fixture.folder, 'full');
      return withSmallDisk(disk, '64m', async () => {
        const config = await configFor('full', '3 seconds', './full/vault');
        expect((await once(config)).status).toBe(0);
        const { bavail, bsize } = await statfs(disk);
        await writeFile(join(disk, 'filler'), Buffer.alloc((bavail - 1) * bsize));
        await sleep(3000);
        const full = await once(config);
        expect({ status: full.status, code: full.json.code }).toEqual({ status: 4, code: 'DISK_TOO_FULL' });
        // Of how much is free, nothing: the reserve has room to say why.
        expect((await fixture.run(['status', '--config', config])).json['nodes']).toMatchObject([
          { failed: { error: { name: 'DiskTooFull' } } },
        ]);
        const proof = ['verify', '--all', '--vault', './full/vault', '--public-key', 'public-key.pem'];
        expect((await fixture.run(proof)).json).toMatchObject({ ok: true, code: 'PROVEN' });
        await rm(join(disk, 'filler'));
        expect((await once(config)).status).toBe(0);
      });
    });

    test('`serve --once` sends one alert when the vault turns read-only, and one when it recovers', () => {
      const disk = join(fixture.folder, 'frozen');
      const remount = (mode: string) => run('mount', ['-o', `remount,${mode}`, disk]);
      return withSmallDisk(disk, '64m', async () => {
        heard();
        const config = await configFor('frozen', '1 week', './frozen/vault');
        await remount('ro');
        for (const _ of ['one start', 'another']) expect((await once(config)).json.code).toBe('VAULT_UNAVAILABLE');
        await remount('rw');
        expect((await once(config)).status).toBe(0);
        expect(heard().map(({ path, body }) => (path === '/hook' ? JSON.parse(body).state : path))).toEqual([
          'raised',
          '/ping',
          '/ping',
          'cleared',
          '/ping',
        ]);
      });
    });

    test('serve expires old backups on a completely full disk, and continues in the freed space', () => {
      const disk = join(fixture.folder, 'no-byte');
      return withSmallDisk(disk, '64m', async () => {
        const config = await configFor('no-byte', '3 seconds', './no-byte/vault');
        for (const slot of ['one', 'two', 'three']) {
          expect((await fixture.run(['backup', '--config', config, '--slot', slot])).status).toBe(0);
        }
        const text = await readFile(join(fixture.folder, config), 'utf8');
        await writeFile(join(fixture.folder, config), text.replace('keepLast: 2', 'keepLast: 1'));
        await writeFile(join(disk, 'filler'), Buffer.alloc(2 ** 26)).catch(() => {});
        expect((await statfs(disk)).bavail).toBe(0);
        // The backup is taken, but three more would not fit.
        expect((await once(config)).json.code).toBe('NEEDS_ATTENTION');
        const states = (await setsIn('./no-byte/vault')).map(({ state }) => state);
        expect(states).toEqual(['expired', 'expired', 'expired', 'kept']);
        const proof = ['verify', '--all', '--vault', './no-byte/vault', '--public-key', 'public-key.pem'];
        expect((await fixture.run(proof)).json).toMatchObject({ ok: true, code: 'PROVEN' });
      });
    });
  });
});
