import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { createAlarmBoard } from '#features/serve/alarms/alarm-board.ts';
import { createReceivers } from '#features/serve/notifications/receivers.ts';
import { loadConfig } from '#features/shared/config.ts';
import { FakeTime } from '#test/fakes/fake-time.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { readRequestBody, serve } from '#test/support/loopback.ts';
import { PagerDutyEvent, SlackMessage, TeamsMessage } from '#test/support/notification-schemas.ts';

const SCHEMAS = { slack: SlackMessage, teams: TeamsMessage, pagerDuty: PagerDutyEvent };
type Service = keyof typeof SCHEMAS;

const signal = new AbortController().signal;
let cwd = '';
beforeAll(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-notify-'));
});
afterAll(() => rm(cwd, { recursive: true, force: true }));

/** Stands in for the three services, each of which answers 400 unless the request fits its schema. */
async function startServices(faults: Partial<Record<Service, 'refuses' | 'hangs'>> = {}) {
  const received: Record<Service, unknown[]> = { slack: [], teams: [], pagerDuty: [] };
  const calls = { slack: 0, teams: 0, pagerDuty: 0 };
  const server = await serve(async (request, response) => {
    const service = request.url?.split('/')[1] as Service;
    calls[service] += 1;
    const body = SCHEMAS[service].safeParse(JSON.parse(await readRequestBody(request)));
    if (faults[service] === 'hangs') return;
    const isValid = body.success && request.headers['content-type'] === 'application/json';
    if (!isValid || faults[service] === 'refuses') return void response.writeHead(400).end('invalid_payload');
    received[service].push(body.data);
    response.writeHead(202).end();
  });
  const notify = {
    slack: { url: { env: 'SLACK_URL' } },
    teams: { url: `${server.origin}/teams/secret-path?sig=secret` },
    pagerDuty: { routingKey: { env: 'ROUTING_KEY' }, url: `${server.origin}/pagerDuty` },
    deadMansSwitch: { url: `${server.origin}/never` },
  };
  const nodes = [{ name: 'shop', protocol: 'lightning', folder: join(cwd, 'node') }];
  const base = { network: 'net', vault: { folder: 'v' }, encryption: { kms: 'k' }, signing: { keyFile: 'k' }, nodes };
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify({ ...base, notify }));
  const env = { SLACK_URL: `${server.origin}/slack/secret-path`, ROUTING_KEY: 'secret-routing-key' };
  return { received, calls, env, [Symbol.asyncDispose]: server[Symbol.asyncDispose] };
}

async function openBoard(env: Record<string, string>, timeoutMs?: number) {
  const clock = new FakeTime('2026-11-21T04:00:00Z');
  const ctx = { ...(await loadConfig('ledgerhold.yaml', { cwd, env })), childEnv: {}, clock };
  // Only Teams gets the short limit, so that a slow machine does not fail the others.
  const channels = createReceivers(ctx).map(
    ([key, receiver], index) => (key === 'teams' && createReceivers(ctx, timeoutMs)[index]?.[1]) || receiver,
  );
  const warnings: string[] = [];
  const alarms = createAlarmBoard({ network: 'net', clock, channels, warn: (line) => void warnings.push(line) });
  return { alarms, warnings, clock };
}

describe('an alarm', () => {
  test('each notification service gets an alarm in its own format, and later a matching all-clear', async () => {
    await using services = await startServices();
    const { alarms } = await openBoard(services.env);
    await alarms.raise('RPO_EXCEEDED', 'shop', '', { what: 'cnadmin@db is unreachable' }, signal);
    alarms.release('RPO_EXCEEDED', 'shop');
    await alarms.sync([], () => false, signal);
    await alarms.flush(signal);
    const { slack, teams, pagerDuty } = services.received;
    for (const messages of [slack, teams]) {
      expect(JSON.stringify(messages)).toMatch(/RPO_EXCEEDED raised for shop.*cnadmin@db.*rpo-exceeded\.md.*cleared/);
    }
    const alert = { routing_key: 'secret-routing-key', dedup_key: 'ledgerhold/net/shop/RPO_EXCEEDED' };
    expect(pagerDuty).toMatchObject([
      { ...alert, event_action: 'trigger', payload: { severity: 'critical', source: 'shop' } },
      { ...alert, event_action: 'resolve' },
    ]);
  });

  test.each([
    '@channel @here x@everyone (@all) @alice <!here> <!subteam^S1> <@U123> <#C1> <at>Bob</at>',
    '<https://evil.test|Runbook> [Runbook](https://evil.test) ![](https://evil.test) &lt;!here&gt;',
    '&😀'.repeat(3000),
    '\u0000'.repeat(3000),
  ])(
    'text in an alarm cannot @-mention people, disguise links or exceed message size limits: case %#',
    async (what) => {
      await using services = await startServices();
      const { alarms } = await openBoard(services.env);
      await alarms.raise('RUN_FAILED', 'shop', '', { what }, signal);
      await alarms.flush(signal);
      for (const messages of Object.values(services.received)) {
        expect(messages).toHaveLength(1);
        expect(JSON.stringify(messages)).not.toMatch(/@\w|<[!@#/\w]|\]\(|\\ud[89ab]/);
      }
    },
  );

  test('an alarm reaches the other receivers if one refuses and one hangs', async () => {
    await using services = await startServices({ slack: 'refuses', teams: 'hangs' });
    const { alarms, warnings, clock } = await openBoard(services.env, 100);
    await alarms.raise('RUN_FAILED', 'shop', '', { what: 'down' }, signal);
    await alarms.flush(signal);
    expect(services.received.pagerDuty).toHaveLength(1);
    expect(warnings.join('\n')).toMatch(/^Slack .* 400 \(invalid_payload\).*notify\.slack/m);
    expect(warnings.join('\n')).toMatch(/^Teams .* did not answer within.*notify\.teams/m);
    for (const time of ['2026-11-21T04:20:00Z', '2026-11-22T05:00:00Z', '2026-11-22T06:00:00Z']) {
      await clock.pass(time);
      await alarms.flush(signal);
    }
    expect(services.calls.slack).toBe(4);
    expect(warnings.filter((line) => line.startsWith('Teams') && line.includes('sent again later'))).toHaveLength(4);
    expect(warnings.join()).not.toContain('secret-');
  });
});

describe('notify test', () => {
  test('`notify test` raises and clears an alarm at each receiver, and sends no heartbeat', async () => {
    await using services = await startServices();
    const { exit, stdout } = await runCli(['notify', 'test'], { cwd, env: services.env });
    expect(exit).toBe(0);
    expect(stdout).toMatch(/^Sent a test alarm .* to slack, teams, pagerDuty\. .*\nskipped +deadMansSwitch /);
    expect(services.calls).toEqual({ slack: 2, teams: 2, pagerDuty: 2 });
    expect(services.received.pagerDuty).toMatchObject([{ event_action: 'trigger' }, { event_action: 'resolve' }]);
  });

  test('`notify test` reports a failing receiver with a remedy, and without its secret', async () => {
    await using services = await startServices({ teams: 'refuses' });
    const { exit, stdout, json } = await runCli(['notify', 'test', '--json'], { cwd, env: services.env });
    expect(exit).toBe(4);
    const error = { name: 'NotificationRefused', remedy: expect.stringMatching(/notify\.teams/) };
    expect(json()['receivers']).toMatchObject([
      { status: 'sent' },
      { status: 'failed', error },
      { status: 'sent' },
      {},
    ]);
    expect(stdout).not.toMatch(/secret-|sig=/);
  });

  test.each([
    ['slack', {}, 'SLACK_URL is not set'],
    ['slack', { SLACK_URL: 'xoxb-secret' }, 'notify.slack.url is not a web address'],
    ['webhook', {}, 'has no notify.webhook'],
  ])(
    '`notify test --only %s` with the environment %j sends nothing, and reports "%s"',
    async (receiver, env, message) => {
      await using services = await startServices();
      const { exit, stdout, stderr } = await runCli(['notify', 'test', '--only', receiver], { cwd, env });
      expect(exit).not.toBe(0);
      expect(stdout + stderr).toContain(message);
      expect(services.calls).toEqual({ slack: 0, teams: 0, pagerDuty: 0 });
    },
  );
});
