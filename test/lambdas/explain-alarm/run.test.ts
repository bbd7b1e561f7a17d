import { randomUUID } from 'node:crypto';
import { expect, test } from '@jest/globals';
import { LogUnavailable } from '#aws/deployment/logs.ts';
import { MessageTopicUnavailable } from '#aws/deployment/messages.ts';
import type { Execution } from '#core/aws/executions.ts';
import type { Message } from '#core/checks/messages.ts';
import { type AlarmSite, explainAlarm } from '#lambdas/explain-alarm/contract.ts';
import { run } from '#lambdas/explain-alarm/run.ts';
import { CopiesLost } from '#lambdas/watch-copies/contract.ts';
import { buildAlarmEvent } from '../../support/alarms/alarm-event.ts';

const HOUR_MS = 3_600_000;
const logs = { RETENTION_FAILED: ['step'], SECOND_VAULT_BEHIND: ['step'], HOLD_RELEASED: ['step'] };
const FIRST: AlarmSite = { network: 'acme', part: [], stack: 'Ledger', logs, ownLog: 'own' };
const SECOND: AlarmSite = { network: 'acme', part: ['Second'], logs, ownLog: 'own' };

function startAccount(site = FIRST) {
  const world = { time: Date.parse('2026-12-30T12:00:00Z'), isLogDown: false, isTopicDown: false };
  const entries: { group: string; at: number; message: string }[] = [];
  const executions: Execution[] = [];
  const staggered: boolean[] = [];
  const log = (group: string, message: string, fields: object) =>
    void entries.push({ group, at: world.time, message, ...fields });
  const fail = (node: string, name: string) =>
    log('step', 'failed', { node, failure: { name, message: randomUUID(), remedy: 'Run `ledgerhold verify --all`.' } });

  const raise = async (name: string, values: readonly (number | null)[] = []) => {
    const messages: Message[] = [];
    const event = buildAlarmEvent({ AlarmName: `ledgerhold-acme_${name}` }, new Date(world.time), values);
    await run(explainAlarm.input.parse(event), {
      site,
      journal: { note: (what, about) => log('own', what, about), failure: () => {} },
      topic: {
        publish: async (message, { isStaggered = false } = {}) => {
          staggered.push(isStaggered);
          if (world.isTopicDown) throw new MessageTopicUnavailable('SNS is away', 'Wait.');
          messages.push(message);
        },
      },
      readLog: async (group, events, since) => {
        if (world.isLogDown) throw new LogUnavailable('the log is away', 'Add an endpoint.');
        return entries.filter((each) => each.group === group && events.includes(each.message) && each.at >= +since);
      },
      listFailedExecutions: async () => executions,
    });
    return messages;
  };
  return { world, executions, log, fail, raise, staggered };
}

const listSubjects = (messages: readonly Message[]): string[] => messages.map(({ subject }) => subject);

test('a failure that raises its alarm every hour is sent once, and again if it returns after its end', async () => {
  const { world, fail, raise } = startAccount();
  const failAfter = (hours: number) => {
    world.time += hours * HOUR_MS;
    fail('bank', 'VaultUnavailable');
    return raise('RETENTION_FAILED');
  };

  const [first] = await failAfter(0);
  expect(first?.text).toMatch(
    /Concerns: bank.*VaultUnavailable.*Remedy: Run `ledgerhold verify --all --stack Ledger`/s,
  );
  for (let hour = 0; hour < 30; hour++) expect(await failAfter(1)).toEqual([]);
  expect(await failAfter(5)).toHaveLength(1);
});

test('one cause on several nodes is one message, and further nodes and causes share another', async () => {
  const { fail, raise } = startAccount();
  for (const node of ['a', 'b', 'a']) fail(node, 'VaultUnavailable');
  expect(listSubjects(await raise('RETENTION_FAILED'))).toEqual(['Ledgerhold: RETENTION_FAILED in acme: a, b']);

  fail('c', 'VaultUnavailable');
  fail('a', 'RetentionRefused');
  expect(await raise('RETENTION_FAILED')).toEqual([
    {
      subject: 'Ledgerhold: RETENTION_FAILED in acme: c (and 1 more)',
      text: expect.stringMatching(/Concerns: c .*VaultUnavailable.*Concerns: a .*RetentionRefused/s),
    },
  ]);
  expect(await raise('RETENTION_FAILED')).toEqual([]);
});

test('causes that exceed the size of a message follow in staggered ones', async () => {
  const { fail, raise, staggered } = startAccount();
  for (let n = 0; n < 1000; n++) fail('bank', `Refusal${n}`);

  const texts = (await raise('RETENTION_FAILED')).map(({ text }) => text);

  expect(staggered).toEqual([false, true]);
  expect(texts.join().match(/^Cause: /gm)).toHaveLength(1000);
  for (const text of texts) expect(Buffer.byteLength(text)).toBeLessThan(256 * 1024);
});

test('the message about an alarm of one node is staggered, because all nodes may raise it at once', async () => {
  const { raise, staggered } = startAccount();
  for (const name of ['RETENTION_FAILED', 'Drills_bank_DRILL_OVERDUE']) await raise(name);

  expect(staggered).toEqual([false, true]);
});

test('a repeated event is sent once, but an alarm that has ended in between is sent again', async () => {
  const { world, fail, raise } = startAccount();
  fail('bank', 'SnapshotNotCopied');
  expect(await raise('SECOND_VAULT_BEHIND')).toHaveLength(1);
  expect(await raise('SECOND_VAULT_BEHIND')).toEqual([]);

  world.time += HOUR_MS;
  expect(await raise('SECOND_VAULT_BEHIND')).toHaveLength(1);
});

test('a message that SNS refuses fails the call, and is sent when Lambda repeats it', async () => {
  const { world, fail, raise } = startAccount();
  fail('bank', 'VaultUnavailable');
  world.isTopicDown = true;
  await expect(raise('RETENTION_FAILED')).rejects.toThrow('SNS is away');

  world.isTopicDown = false;
  expect(await raise('RETENTION_FAILED')).toHaveLength(1);
});

test('a log that cannot be read is not taken for an empty one', async () => {
  const { world, raise } = startAccount();
  expect((await raise('RETENTION_FAILED'))[0]?.text).toContain('has logged no error');

  world.isLogDown = true;
  const [message] = await raise('RETENTION_FAILED');
  expect(message?.text).toContain('The cause could not be read: the log is away');
  expect(message?.text).not.toContain('has logged no error');
});

test('a watchdog that has missed a run has not sent its own message', async () => {
  const { raise } = startAccount();
  expect(await raise('WATCHDOG_SILENT', [0, 0, 0])).toEqual([]);
  expect(await raise('WATCHDOG_SILENT', [0, null, 0])).toHaveLength(1);
});

test('two stacks in one account each explain only their own alarms', async () => {
  expect(await startAccount(FIRST).raise('Second_SECOND_VAULT_BEHIND')).toEqual([]);
  expect(await startAccount(SECOND).raise('Second_eu-west-1_SECOND_VAULT_BEHIND')).toEqual([]);
  expect(await startAccount(SECOND).raise('Second_SECOND_VAULT_BEHIND')).toHaveLength(1);
});

test('the second account names a released backup, and gives the whole command that accepts a loss', async () => {
  const { log, raise } = startAccount(SECOND);
  log('step', 'release-received', { backup: 'bank/7', by: 'ann', reason: 'audit is over' });
  expect((await raise('Second_HOLD_RELEASED'))[0]?.text).toMatch(/^Concerns: bank .*bank\/7; by: ann; reason: audit/s);

  const { name, message, remedy } = new CopiesLost('bank/3 is gone', 'watch');
  log('step', 'failed', { failure: { name, message, remedy } });
  const [lost] = await raise('Second_SECOND_VAULT_BEHIND');
  expect(lost?.text).toContain(`Remedy: ${remedy}`);
  expect(lost?.text).toMatch(/second vault.*bank\/3 is gone.*act now/s);
});

test('a failed restore test in the second account does not page, and its message says so', async () => {
  const [message] = await startAccount(SECOND).raise('Second_DRILL_FAILED');
  expect(message?.text).toContain('act within one business day');
});

test('a secret in the error of an execution does not reach the message', async () => {
  const { executions, raise } = startAccount();
  const secret = randomUUID();
  const errors = { SyntaxError: `Unexpected token in ${secret}`, Refused: `postgres://node:${secret}@db/x refuses` };
  for (const [name, errorMessage] of Object.entries(errors)) {
    const error = { name, cause: JSON.stringify({ errorMessage }) };
    executions.push({ id: 'one', status: 'failed', startedAt: new Date(0), input: {}, output: undefined, error });
  }

  const messages = await raise('REASON_UNTOLD');
  expect(messages[0]?.text.match(/^Cause: /gm)).toHaveLength(2);
  expect(JSON.stringify(messages)).not.toContain(secret);
});

test.each([
  ['YAMLParseError', false],
  ['AssertionError', false],
  ['$ZodError', false],
  ['ValidationException', false],
  ['error', false],
  ['Runtime.UnhandledPromiseRejection', false],
  ['UsageError', true],
  ['Lambda.TooManyRequestsException', true],
])('the text of an execution’s %s is quoted: %s', async (name, isQuoted) => {
  const { executions, raise } = startAccount();
  const errorMessage = randomUUID();
  const error = { name, cause: JSON.stringify({ errorMessage }) };
  executions.push({ id: 'one', status: 'failed', startedAt: new Date(0), input: {}, output: undefined, error });

  const [message] = await raise('REASON_UNTOLD');
  expect(message?.text).toContain(name);
  expect(message?.text.includes(errorMessage)).toBe(isQuoted);
});
