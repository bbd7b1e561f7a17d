import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import {
  type BoardPorts,
  type Channel,
  createAlarmBoard,
  type KnownAlarms,
  type Notification,
  NotificationRefused,
} from '#features/serve/alarms/alarm-board.ts';
import {
  createCommandChannel,
  createWebhookChannel,
  NotificationFailed,
  pingDeadMansSwitch,
  signWebhookBody,
} from '#features/serve/notifications/notify.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { createJsonStore } from '#local/state/json-store.ts';
import { FakeTime } from '#test/fakes/fake-time.ts';
import { captureRejection } from '#test/support/errors.ts';
import { readRequestBody, serve } from '#test/support/loopback.ts';

const START = '2026-11-21T04:00:00Z';
const signal = new AbortController().signal;
const notice: Notification = {
  format: 'ledgerhold/notice/1',
  network: 'net',
  node: 'a',
  alarm: 'RUN_FAILED',
  level: 'notify',
  state: 'raised',
  at: START,
  means: 'a run failed',
  what: 'down "; rm -rf /',
  runbook: 'docs/runbooks/run-failed.md',
};

let dir = '';
beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
});
afterAll(() => rm(dir, { recursive: true, force: true }));

/** A program of our own; the notice's JSON is the text of its stdin. */
async function program(name: string, code: string) {
  const file = join(dir, `${name}.mjs`);
  await writeFile(file, code);
  return createCommandChannel({
    argv: [process.execPath, file],
    cwd: dir,
    env: { ...process.env, SECRET: 'sentinel' },
  });
}

describe('a notifying command', () => {
  test('a notification command gets the alarm on stdin and in variables, but inherits no secrets', async () => {
    const code = `import { readFileSync, writeFileSync } from 'node:fs';
      const { SECRET, LEDGERHOLD_ALARM, LEDGERHOLD_LEVEL, LEDGERHOLD_WHAT } = process.env;
      writeFileSync('told', JSON.stringify({ stdin: JSON.parse(readFileSync(0, 'utf8')), SECRET, LEDGERHOLD_ALARM, LEDGERHOLD_LEVEL, LEDGERHOLD_WHAT }));`;
    await (await program('tells', code)).send(notice, signal);
    expect(JSON.parse(await readFile(join(dir, 'told'), 'utf8'))).toEqual({
      stdin: notice,
      LEDGERHOLD_ALARM: 'RUN_FAILED',
      LEDGERHOLD_LEVEL: 'notify',
      LEDGERHOLD_WHAT: notice.what,
    });
  });

  test('a notification fails if its command fails or is missing, but not if it ignores its input', async () => {
    const failing = await program('fails', `console.error('no mail server'); process.exitCode = 3;`);
    await expect(failing.send(notice, signal)).rejects.toThrow('it exited with 3');
    const missing = createCommandChannel({ argv: [join(dir, 'none')], cwd: dir, env: {} });
    await expect(missing.send(notice, signal)).rejects.toThrow(NotificationFailed);
    await (await program('deaf', 'process.exitCode = 0;')).send({ ...notice, what: 'x'.repeat(200_000) }, signal);
  });

  test('a notification command is killed on shutdown, even if it has left a child process', async () => {
    const code = `import { spawn } from 'node:child_process';
      spawn(process.execPath, ['-e', 'setTimeout(() => {}, 3000)'], { stdio: 'inherit' });`;
    const controller = new AbortController();
    const telling = (await program('hangs', code)).send(notice, controller.signal);
    setTimeout(() => controller.abort(new Error('over')), 300);
    await expect(telling).rejects.toThrow('over');
  });
});

/** A webhook that gives these answers, one after the other, and the last one ever after. */
async function receiver(...statuses: number[]) {
  const calls: { headers: NodeJS.Dict<string | string[]>; body: string }[] = [];
  const server = await serve((request, response) => {
    void readRequestBody(request).then((body) => {
      calls.push({ headers: request.headers, body });
      response.statusCode = statuses[Math.min(calls.length, statuses.length) - 1] ?? 200;
      response.end();
    });
  });
  const url = `${server.origin}/hooks/a-secret-path`;
  const waits: number[] = [];
  const pause = async (seconds: number) => void waits.push(seconds);
  const options = { url, http: createGuardedHttp(createOriginAllowlist([url])), pause, clock: new FakeTime(START) };
  return { calls, waits, options, server };
}

describe('a webhook', () => {
  test('a webhook gets the notification as JSON, with an HMAC signature over its body and timestamp', async () => {
    const { calls, options, server } = await receiver(204);
    await using _ = server;
    await createWebhookChannel({ ...options, secret: async () => 'shared' }).send(notice, signal);
    const [{ headers, body } = { headers: {}, body: '' }] = calls;
    expect(JSON.parse(body)).toEqual(notice);
    const timestamp = String(Date.parse(START) / 1000);
    expect(headers).toMatchObject({ 'content-type': 'application/json', 'ledgerhold-timestamp': timestamp });
    expect(headers['ledgerhold-signature']).toBe(signWebhookBody('shared', timestamp, body));
    // echo -n '1.{}' | openssl dgst -sha256 -hmac shared
    expect(signWebhookBody('shared', '1', '{}')).toBe(
      '4df96c9d351831861e0eecb4322c5cdf1db41aa13137d5ed7718562ee2bab403',
    );
  });

  test('a webhook is tried three times on temporary failures, and once on permanent ones', async () => {
    const heals = await receiver(503, 200);
    await using _ = heals.server;
    await createWebhookChannel(heals.options).send(notice, signal);
    expect(heals.calls).toHaveLength(2);
    expect(heals.calls[0]?.headers['ledgerhold-signature']).toBeUndefined();

    const down = await receiver(500);
    await using __ = down.server;
    const failure = await captureRejection(createWebhookChannel(down.options).send(notice, signal));
    expect(failure).toBeInstanceOf(NotificationFailed);
    expect(`${failure.message} ${failure.stack}`).not.toContain('a-secret-path');
    expect(down.waits).toEqual([1, 5]);

    const gone = await receiver(410);
    await using ___ = gone.server;
    const refusal = await captureRejection(createWebhookChannel(gone.options).send(notice, signal));
    expect(refusal).toBeInstanceOf(NotificationRefused);
    expect(refusal.message).toContain('it answered 410');
    expect(gone.calls).toHaveLength(1);
  });

  test('a webhook’s redirects are never followed', async () => {
    const { options, server, calls } = await receiver(302);
    await using _ = server;
    await expect(pingDeadMansSwitch(options, signal)).rejects.toThrow('it answered 302, a redirect');
    expect(calls).toHaveLength(1);
  });
});

describe('alarm notifications', () => {
  /** Fails while `state.error` is set, and always for the node `poison`. */
  function createChannel(name: string, options: Partial<Channel> = {}) {
    const sent: string[] = [];
    const state: { error?: Error; calls: number } = { calls: 0 };
    const send: Channel['send'] = async ({ node, state: now, what, repeat }) => {
      state.calls += 1;
      if (state.error || node.startsWith('poison')) throw state.error ?? DOWN;
      sent.push(now === 'cleared' ? `${node} cleared` : `${node} ${repeat ? 'still' : 'raised'} ${what}`);
    };
    return { name, send, sent, state, ...options };
  }
  const DOWN = new NotificationFailed('down', 'wait');

  /** Each call of `runOnce` is a new process that finds a page for each of these nodes. */
  async function createMachine(...channels: Channel[]) {
    const folder = await mkdtemp(join(dir, 'state-'));
    const time = new FakeTime(START);
    const warnings: string[] = [];
    const file = createJsonStore<KnownAlarms>(join(folder, 'known'));
    const open = async (ports: Partial<BoardPorts> = {}) =>
      createAlarmBoard({
        network: 'net',
        clock: time,
        channels,
        warn: (line) => void warnings.push(line),
        known: { before: (await file.read()) ?? {}, file },
        tracked: createJsonStore(join(folder, 'tracked')),
        ...ports,
      });
    const runOnce = async (hour: number, ...nodes: string[]) => {
      time.step(new Date(Date.parse(START) + hour * 3_600_000).toISOString());
      const alarms = await open();
      const found = nodes.map((node) => ({ alarm: 'RPO_EXCEEDED' as const, node, reason: '', what: `${hour} h` }));
      await alarms.sync(found, () => false, signal);
      await alarms.flush(signal);
      return alarms;
    };
    return { folder, file, time, warnings, channels, open, runOnce };
  }

  test('a receiver gets an alarm once for each reason, as one line without control characters', async () => {
    const hook = createChannel('hook');
    const alarms = await (await createMachine(hook)).open();
    for (const reason of ['1', '1', '2']) {
      await alarms.raise('RUN_FAILED', 'a', reason, { what: `${reason}\u001b[2J\n` }, signal);
      await alarms.flush(signal);
    }
    expect(hook.sent).toEqual([String.raw`a raised 1\u001b[2J\n`, String.raw`a raised 2\u001b[2J\n`]);
  });

  test('an open alarm is repeated with its current text, only to receivers with an interval', async () => {
    const hook = createChannel('hook');
    const chat = createChannel('chat', { repeatSeconds: 4 * 3600 });
    const { runOnce, folder } = await createMachine(hook, chat);
    for (const hour of [0, 3, 4, 7, 8]) await runOnce(hour, 'a');
    for (const hour of [12, 20]) await runOnce(hour);
    expect(hook.sent).toEqual(['a raised 0 h', 'a cleared']);
    expect(chat.sent).toEqual(['a raised 0 h', 'a still 4 h', 'a still 8 h', 'a cleared']);
    expect(await readdir(folder)).toEqual([]);
  });

  test.each([DOWN, new NotificationRefused('404', 'wait'), new TypeError('a bug')])(
    'after weeks of %s, a receiver gets the open page and the page that has cleared',
    async (error) => {
      const hook = createChannel('hook');
      const { runOnce } = await createMachine(hook);
      hook.state.error = error;
      await runOnce(0, 'a', 'b');
      await runOnce(1, 'a');
      expect((await runOnce(999, 'a')).listBacklogs()).toMatchObject([{ count: 3 }]);
      delete hook.state.error;
      for (const hour of [1000, 1001]) await runOnce(hour, 'a');
      expect(hook.sent).toEqual(['a raised 1000 h', 'b raised 0 h', 'b cleared']);
    },
  );

  test('an unsent all-clear is withdrawn if the alarm returns, and is given up after a week', async () => {
    const hook = createChannel('hook');
    const { runOnce } = await createMachine(hook);
    await runOnce(0, 'a', 'b');
    hook.state.error = DOWN;
    await runOnce(1);
    await runOnce(200, 'a');
    delete hook.state.error;
    await runOnce(201, 'a');
    expect(hook.sent.slice(2)).toEqual(['a raised 201 h']);
  });

  test('notifications that always fail block no other', async () => {
    const hook = createChannel('hook');
    const { runOnce } = await createMachine(hook);
    for (const hour of [0, 1, 2]) await runOnce(hour, ...[...'12345'].map((n) => `poison-${n}`), 'a');
    expect(hook.sent).toEqual([expect.stringMatching(/^a raised/)]);
  });

  test('a receiver that hangs delays neither the caller nor another receiver', async () => {
    const second = Promise.withResolvers<string>();
    const hanging = createChannel('hanging', { send: () => new Promise(() => {}) });
    const hook = createChannel('hook', { send: async ({ node }) => void (node === 'b' && second.resolve(node)) });
    const alarms = createAlarmBoard({
      network: 'net',
      clock: new FakeTime(START),
      channels: [hanging, hook],
      warn() {},
    });
    for (const node of ['a', 'b']) await alarms.raise('RUN_FAILED', node, '', { what: 'down' }, signal);
    expect(await second.promise).toBe('b');
  });

  test('a new receiver gets the open alarms, and so does every receiver if the record is damaged', async () => {
    const hook = createChannel('hook');
    const chat = createChannel('chat');
    const { runOnce, channels, folder } = await createMachine(hook);
    await runOnce(0, 'a');
    channels.push(chat);
    await runOnce(1, 'a');
    await writeFile(join(folder, 'tracked'), '[1]');
    await runOnce(2, 'a');
    expect(hook.sent).toEqual(['a raised 0 h', 'a raised 2 h']);
    expect(chat.sent).toEqual(['a raised 1 h', 'a raised 2 h']);
  });

  test('if its state cannot be saved, `serve` warns once and retries after a minute', async () => {
    const hook = createChannel('hook');
    const { open, warnings, time } = await createMachine(hook);
    const file = { read: async () => undefined, write: () => Promise.reject(new Error('EROFS')) };
    const alarms = await open({ tracked: file, known: { before: {}, file } });
    hook.state.error = DOWN;
    for (const node of ['a', 'b']) await alarms.raise('RUN_FAILED', node, '', { what: 'down' }, signal);
    await alarms.flush(signal);
    expect(hook.state.calls).toBe(2);
    delete hook.state.error;
    await time.pass('2026-11-21T04:01:00Z');
    await Promise.all([alarms.flush(signal), alarms.flush(signal)]);
    expect(hook.sent).toEqual(['a raised down', 'b raised down']);
    expect(warnings.filter((line) => line.includes('EROFS'))).toEqual([
      expect.stringMatching(/lost when this process ends/),
      expect.stringMatching(/same notifications again/),
    ]);
  });

  test('if a problem ends after `serve` restarts, it sends the all-clear without repeating the alarm', async () => {
    const hook = createChannel('hook');
    const alarms = await (await createMachine(hook)).open();
    alarms.adopt('RUN_FAILED', 'a', 'slot-1 TypeError');
    await alarms.raise('RUN_FAILED', 'a', 'slot-1 TypeError', { what: 'down' }, signal);
    alarms.release('RUN_FAILED', 'a');
    await alarms.sync([], () => false, signal);
    await alarms.flush(signal);
    expect(hook.sent).toEqual(['a cleared']);
  });
});
