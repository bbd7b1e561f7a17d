import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { AlarmBoard } from '../../../src/features/serve/alarm-board.ts';
import {
  type Channel,
  createAlarmBoard,
  type KnownAlarms,
  type Notification,
  NotificationRefused,
} from '../../../src/features/serve/alarm-board.ts';
import {
  createCommandChannel,
  createWebhookChannel,
  NotificationFailed,
  pingDeadMansSwitch,
  signWebhookBody,
} from '../../../src/features/serve/notify.ts';
import { createGuardedHttp } from '../../../src/io/http.ts';
import { createOriginAllowlist } from '../../../src/io/http-guard.ts';
import { assertSpaceForNextSet, DiskTooFull } from '../../../src/local/free-space.ts';
import { createJsonStore, type ValueStore } from '../../../src/local/json-store.ts';
import { FakeTime } from '../../fakes/fake-time.ts';
import { captureRejection } from '../../support/errors.ts';
import { readRequestBody, serve } from '../../support/loopback.ts';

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

function endFailure(alarms: AlarmBoard, node: string): Promise<void> {
  alarms.release('RUN_FAILED', node);
  return alarms.sync([], () => false, signal);
}

describe('alarm notifications', () => {
  /** A channel that tells nobody while it is down, and never takes a notice of the node `refused`. */
  function board(queue?: ValueStore<readonly Notification[]>, known?: Parameters<typeof createAlarmBoard>[0]['known']) {
    const sent: string[] = [];
    const state = { down: false, calls: 0 };
    const time = new FakeTime(START);
    const channel: Channel = {
      name: 'test',
      send: async ({ alarm, node, state: now, what }) => {
        state.calls += 1;
        if (node === 'refused') throw new NotificationRefused('it answered 413', 'send less');
        if (state.down || node === 'poison') throw new NotificationFailed('down', 'wait');
        sent.push(`${node} ${alarm} ${now} ${what}`);
      },
      ...(queue && { unsent: queue }),
    };
    const warnings: string[] = [];
    const warn = (line: string) => void warnings.push(line);
    const alarms = createAlarmBoard({
      network: 'net',
      clock: time,
      channels: [channel],
      warn,
      ...(known && { known }),
    });
    return { alarms, sent, state, warnings, time, aMinuteLater: () => time.pass('2026-11-21T04:01:00Z') };
  }

  test('serve notifies once when an alarm is raised, and once when it clears', async () => {
    const { alarms, sent } = board();
    for (let n = 0; n < 3; n += 1) await alarms.raise('RUN_FAILED', 'a', 'slot-1 TypeError', { what: 'down' }, signal);
    await alarms.raise('RUN_FAILED', 'a', 'slot-2 TypeError', { what: 'down still' }, signal);
    await alarms.raise('RUN_FAILED', 'b', 'slot-1 TypeError', { what: 'down' }, signal);
    expect(alarms.listRaised()).toHaveLength(2);
    for (const node of ['a', 'a', 'b']) await endFailure(alarms, node);
    expect(alarms.listRaised()).toEqual([]);
    expect(sent).toEqual([
      'a RUN_FAILED raised down',
      'a RUN_FAILED raised down still',
      'b RUN_FAILED raised down',
      'a RUN_FAILED cleared the problem has ended',
      'b RUN_FAILED cleared the problem has ended',
    ]);
  });

  test('a notification shows external text as one line, without terminal control characters', async () => {
    const { alarms, sent } = board();
    await alarms.raise('RUN_FAILED', 'a', '1', { what: 'no database x\u001b[2J\na: sealed' }, signal);
    expect(sent).toEqual([String.raw`a RUN_FAILED raised no database x\u001b[2J\na: sealed`]);
  });

  test('serve keeps unsent notifications, and sends them later in order', async () => {
    const { alarms, sent, state, warnings, aMinuteLater } = board();
    state.down = true;
    await alarms.raise('RUN_FAILED', 'a', '1', { what: 'down' }, signal);
    await endFailure(alarms, 'a');
    expect(sent).toEqual([]);
    expect(warnings[1]).toBe(
      'test did not accept a notification, which is sent again later: a: RUN_FAILED raised: down. wait',
    );
    // One that hangs is not waited for again and again.
    expect(state.calls).toBe(1);
    state.down = false;
    await aMinuteLater();
    await Promise.all([alarms.flush(signal), alarms.flush(signal)]);
    expect(sent).toEqual(['a RUN_FAILED raised down', 'a RUN_FAILED cleared the problem has ended']);
  });

  test('serve sends unsent notifications at the next start, once, before newer ones', async () => {
    const queue = createJsonStore<readonly Notification[]>(join(dir, 'kept', 'queue.json'));
    const first = board(queue);
    first.state.down = true;
    await first.alarms.raise('RUN_FAILED', 'a', '1', { what: 'down' }, signal);

    const second = board(queue);
    await second.alarms.raise('RUN_FAILED', 'b', '1', { what: 'down too' }, signal);
    expect(second.sent).toEqual(['a RUN_FAILED raised down', 'b RUN_FAILED raised down too']);

    const third = board(queue);
    await third.alarms.flush(signal);
    expect(third.sent).toEqual([]);
    expect(await readdir(join(dir, 'kept'))).toEqual([]);
  });

  test('serve warns and continues if unsent notifications cannot be saved for the next start', async () => {
    await writeFile(join(dir, 'file'), '');
    const { alarms, sent, warnings, state, aMinuteLater } = board(
      createJsonStore<readonly Notification[]>(join(dir, 'file', 'queue.json')),
    );
    state.down = true;
    await alarms.raise('RUN_FAILED', 'a', '1', { what: 'down' }, signal);
    expect(warnings.join('\n')).toContain('lost when this process ends');
    state.down = false;
    await aMinuteLater();
    await alarms.flush(signal);
    expect(sent).toEqual(['a RUN_FAILED raised down']);
  });

  test('serve skips a notification that is permanently refused, and says which', async () => {
    const { alarms, sent, warnings, aMinuteLater } = board();
    await alarms.raise('RUN_FAILED', 'refused', '1', { what: 'long' }, signal);
    expect(warnings[1]).toContain('sent again later: refused: RUN_FAILED raised: it answered 413');
    await aMinuteLater();
    await alarms.raise('RUN_FAILED', 'a', '1', { what: 'down' }, signal);
    await endFailure(alarms, 'a');
    expect(sent).toEqual(['a RUN_FAILED raised down', 'a RUN_FAILED cleared the problem has ended']);
    const refused = 'test refused a notification, which is not sent again: refused: RUN_FAILED raised: it answered 413';
    expect(warnings.filter((line) => line === refused)).toHaveLength(1);
  });

  test('serve drops a notification that keeps failing, but not during a receiver outage', async () => {
    const { alarms, sent, state, warnings, time } = board();
    await alarms.raise('RUN_FAILED', 'poison', '1', { what: 'odd' }, signal);
    await alarms.raise('RUN_FAILED', 'a', '1', { what: 'down' }, signal);
    await time.pass('2026-11-21T04:05:00Z');
    await alarms.flush(signal);
    expect(sent).toEqual([]);
    state.down = true;
    await time.pass('2026-11-21T06:00:00Z');
    await alarms.flush(signal);
    state.down = false;
    await time.pass('2026-11-21T06:05:00Z');
    await alarms.flush(signal);
    expect(sent).toEqual(['a RUN_FAILED raised down']);
    expect(warnings.at(-1)).toBe(
      'test refused a notification, which is not sent again: poison: RUN_FAILED raised: down',
    );
  });

  test('serve does not repeat the notification of an ongoing fault after a restart', async () => {
    const file = createJsonStore<KnownAlarms>(join(dir, 'known', 'alarms.json'));
    const started = async () => board(undefined, { before: (await file.read()) ?? {}, file });
    for (const sent of [['a RUN_FAILED raised down'], []]) {
      const once = await started();
      await once.alarms.raise('RUN_FAILED', 'a', 'slot-1 EROFS', { what: 'down' }, signal);
      expect(once.alarms.listRaised()).toHaveLength(1);
      expect(once.sent).toEqual(sent);
    }
    const { alarms, sent } = await started();
    await endFailure(alarms, 'a');
    expect(sent).toEqual(['a RUN_FAILED cleared the problem has ended']);
    expect(await file.read()).toBeUndefined();
  });

  test('if `serve` cannot save its alarm state, it warns once that a restart may repeat notifications', async () => {
    await writeFile(join(dir, 'no-folder'), '');
    const { alarms, sent, warnings } = board(undefined, {
      before: {},
      file: createJsonStore<KnownAlarms>(join(dir, 'no-folder', 'alarms.json')),
    });
    for (const node of ['a', 'b']) await alarms.raise('RUN_FAILED', node, '1', { what: 'down' }, signal);
    expect(sent).toHaveLength(2);
    expect(warnings.filter((line) => line.includes('may send the same notifications again'))).toHaveLength(1);
  });

  test('if a problem ends after `serve` restarts, it sends the all-clear without repeating the alarm', async () => {
    const { alarms, sent } = board();
    alarms.adopt('RUN_FAILED', 'a', 'slot-1 TypeError');
    await alarms.raise('RUN_FAILED', 'a', 'slot-1 TypeError', { what: 'down' }, signal);
    await endFailure(alarms, 'a');
    expect(sent).toEqual(['a RUN_FAILED cleared the problem has ended']);
  });
});

describe('the free space check', () => {
  test('a backup requires free disk space of 1.2 times the previous backup’s size', async () => {
    await assertSpaceForNextSet(dir, undefined, async () => 0);
    await assertSpaceForNextSet(dir, 100, async () => 120);
    await expect(assertSpaceForNextSet(dir, 100, async () => 119)).rejects.toThrow(DiskTooFull);
    await assertSpaceForNextSet(join(dir, 'not', 'yet', 'there'), 1);
  });
});
