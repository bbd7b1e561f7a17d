import { expect, test } from '@jest/globals';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import { runCli } from '../../support/cli/cli.ts';
import { readRequestBody, serve } from '../../support/loopback.ts';
import { startStack } from '../../support/restore/rds-stack.ts';

const WATCHDOG = '<member><OutputKey>LedgerholdWatchdog</OutputKey><OutputValue>watchdog</OutputValue></member>';
const NO_STACK = '<ErrorResponse><Error><Code>ValidationError</Code><Message>no</Message></Error></ErrorResponse>';

const toTopicArn = (name: string) => `arn:aws:sns:eu-west-1:111111111111:${name}`;
const SECOND_OUTPUTS = ['AlarmTopic', 'PagerTopic', 'MessageTopic']
  .map((key) => `<member><OutputKey>${key}</OutputKey><OutputValue>${toTopicArn(key)}</OutputValue></member>`)
  .join('');
const formatSecondStack = (name: string, bucket: string) =>
  `<member><StackName>${name}</StackName><Outputs><member><OutputKey>Url</OutputKey><OutputValue>s3://${bucket}/acme</OutputValue></member>${SECOND_OUTPUTS}</Outputs></member>`;
// A CDK stage puts its name before those of its stacks.
const SECOND_STACKS = [
  formatSecondStack('Test-Ledgerhold-acme-Second', 'acme-second-test'),
  formatSecondStack('Prod-Ledgerhold-acme-Second', 'acme-second'),
].join('');
const ALL_STACKS = `<R><DescribeStacksResult><Stacks>${SECOND_STACKS}</Stacks></DescribeStacksResult></R>`;

function formatSubscriptions(isPending: boolean): string {
  const arn = isPending ? 'PendingConfirmation' : toTopicArn('topic:1');
  const member = `<member><Protocol>email</Protocol><Endpoint>a@example.com</Endpoint><SubscriptionArn>${arn}</SubscriptionArn></member>`;
  return `<R><ListSubscriptionsByTopicResult><Subscriptions>${member}</Subscriptions></ListSubscriptionsByTopicResult></R>`;
}

/** The test's stack, with a watchdog. A stack named `Gone` does not exist, and STS names `caller.name`. */
async function startAccount(more = '') {
  const stack = await startStack({ more });
  const formation = process.env['AWS_ENDPOINT_URL_CLOUDFORMATION'] ?? '';
  const state = { caller: 'ann', answer: {}, requests: [] as string[] };

  const aws = await serve(async (request, response) => {
    const body = await readRequestBody(request);
    state.requests.push(body);
    if (body.includes('DescribeStacks') && !body.includes('StackName')) return response.end(ALL_STACKS);
    if (body.includes('ListSubscriptionsByTopic'))
      return response.end(formatSubscriptions(body.includes('AlarmTopic')));
    if (request.url?.includes('/functions/watchdog/')) return response.end(JSON.stringify(state.answer));
    if (body.includes('StackName=Gone')) return response.writeHead(400).end(NO_STACK);
    if (body.includes('GetCallerIdentity')) {
      const result = `<Arn>arn:aws:sts::111111111111:assumed-role/OnCall/${state.caller}</Arn><Account>111111111111</Account>`;
      return response.end(`<R><GetCallerIdentityResult>${result}</GetCallerIdentityResult></R>`);
    }
    const described = await (await fetch(formation, { method: 'POST', body })).text();
    return response.end(described.replace('<Outputs>', `$&${WATCHDOG}`));
  });
  for (const service of ['CLOUDFORMATION', 'LAMBDA', 'SNS', 'STS'])
    process.env[`AWS_ENDPOINT_URL_${service}`] = aws.origin;

  const stop = async () => {
    await aws[Symbol.asyncDispose]();
    await stack[Symbol.asyncDispose]();
  };
  const run = (...args: string[]) => runCli(args, { cwd: stack.folder, now: stack.now });
  return { ...stack, state, cli: run, [Symbol.asyncDispose]: stop };
}

test('`status` shows every stack, also beside one that cannot be read, and exits with the worst code', async () => {
  await using account = await startAccount();
  const both = await account.cli('status', '--stack', 'Gone', '--stack', 'Ledger', '--json');
  expect(both.json()).toMatchObject({
    ok: false,
    stacks: [
      { stack: 'Gone', exit: 2, error: { name: 'NoStackConfig' } },
      { stack: 'Ledger', exit: 0, assessment: { recovery: [{ node: 'bank', restorable: 'yes' }] } },
    ],
  });
  expect(both.exit).toBe(2);

  account.rds.state.snapshots.clear();
  const damaged = await account.cli('--stack', 'Ledger', '--stack', 'Other', 'status', '--check', '--stack', 'Gone');
  expect(damaged.exit).toBe(1);
  expect(damaged.stdout).toContain('of participant is missing or not available');
  expect(damaged.stdout).toMatch(
    /^Ledger and Other need attention. Gone could not be read.\n\nStack Ledger, account 1{12}, Region eu-central-1\n.*--stack Ledger.*\nStack Other, .*--stack Other.*\nStack Gone\n/s,
  );
});

test('`status` gives one verdict for several stacks, also without --check, and says where it has looked', async () => {
  await using account = await startAccount();
  const readStatus = async (...stacks: string[]) =>
    (await account.cli('status', '--json', ...stacks.flatMap((stack) => ['--stack', stack]))).json();

  account.rds.state.snapshots.clear();
  expect(await readStatus('Ledger', 'Other')).toMatchObject({
    ok: true,
    needsAttention: true,
    verdict: 'Ledger and Other need attention.',
    stacks: [{ account: '111111111111', region: 'eu-central-1' }, { stack: 'Other' }],
  });
  expect(await readStatus('Ledger', 'Gone')).toMatchObject({
    stacks: [{}, { error: { message: expect.stringMatching(/^there is no stack Gone in [a-z]+-[a-z]+-\d/) } }],
  });
});

test('any other command refuses a second stack, but not the same one twice', async () => {
  await using account = await startAccount();
  expect(await account.json('backup', '--stack', 'Other')).toMatchObject({
    error: { message: 'backup takes one --stack, but got Ledger, Other; only status takes several' },
  });
  expect(await account.json('list', '--stack', 'Ledger')).toMatchObject({ ok: true });
});

test('a report, an approval and a recovery name the caller in STS, and two sessions are two people', async () => {
  await using account = await startAccount('restore: { people: 2 }\n');
  const ann = 'arn:aws:sts::111111111111:assumed-role/OnCall/ann';
  expect(await account.json('report', '--out', 'audit')).toMatchObject({ report: { createdBy: ann } });

  await account.json('restore', 'plan', '--out', 'plan.json');
  expect(await account.json('restore', 'approve', 'plan.json')).toMatchObject({ approval: { user: ann } });
  expect(JSON.stringify(await account.run('plan.json'))).toContain('needs 2 people');

  account.state.caller = 'bob';
  await account.run('plan.json');
  const restored = (await readRestoreLog(account.vault, 'bank')).filter(({ act }) => act === 'restored');
  expect(restored).toMatchObject([{ user: expect.stringMatching(/OnCall\/bob$/) }]);
});

test('`notify test` fails for each address that gets no message, also with a stack of an earlier release', async () => {
  await using account = await startAccount('notify: { emails: [a@example.com, b@example.com, c@example.com] }\n');
  const subscriptions = [
    { protocol: 'email', address: 'a@example.com', isConfirmed: true },
    { protocol: 'email', address: 'b@example.com', isConfirmed: false },
  ];
  account.state.answer = { test: { outcome: 'sent', subscriptions } };
  expect(await account.json('notify', 'test')).toMatchObject({
    code: 'NOT_SENT',
    receivers: [
      { receiver: 'a@example.com', status: 'sent' },
      { receiver: 'b@example.com', status: 'failed', error: { message: expect.stringContaining('not confirmed') } },
      { receiver: 'c@example.com', status: 'failed', error: { remedy: expect.stringContaining('aws sns subscribe') } },
      { receiver: 'alarms', status: 'skipped', reason: expect.stringContaining('deploy the stack') },
    ],
  });

  account.state.answer = { errorMessage: 'Task timed out' };
  expect(await account.json('notify', 'test')).toMatchObject({ code: 'WATCHDOG_UNAVAILABLE' });
});

const NOTIFY = 'notify: { emails: [a@example.com] }\n';
const ADDRESS = { protocol: 'email', address: 'A@example.com', isConfirmed: true };
const PAGER = { protocol: 'https', isConfirmed: true };

function createAnswer(alarms: object[], pages?: object[]) {
  const byKind = Object.entries({ alarms, messages: [ADDRESS], ...(pages && { pages }) });
  const topics = byKind.map(([kind, subscriptions]) => ({ kind, arn: toTopicArn(kind), subscriptions }));
  return { test: { outcome: 'sent', subscriptions: [ADDRESS] }, topics };
}

test('`notify test` and `doctor` fail for an address that gets no alarm, and for a pager that gets no page', async () => {
  await using account = await startAccount(NOTIFY);
  const runDoctor = async () => (await account.cli('doctor', '--stack', 'Ledger')).stdout;

  account.state.answer = createAnswer([ADDRESS], [PAGER]);
  expect(await account.json('notify', 'test')).toMatchObject({
    code: 'SENT',
    receivers: [{ status: 'sent' }, { receiver: 'pager', status: 'skipped' }],
  });
  expect(await runDoctor()).not.toContain('the subscription');

  account.state.answer = createAnswer([], [{ ...PAGER, isConfirmed: false }]);
  const toFailure = (kind: string) => ({
    status: 'failed',
    error: { remedy: expect.stringContaining(toTopicArn(kind)) },
  });
  expect(await account.json('notify', 'test')).toMatchObject({
    code: 'NOT_SENT',
    receivers: [
      { receiver: 'a@example.com', ...toFailure('alarms') },
      { receiver: 'pager', ...toFailure('pages') },
    ],
  });

  account.state.requests.length = 0;
  expect(await runDoctor()).toMatch(
    /^ *fail.*a@example.com: the subscription to the alarms has expired[^]*pager: the subscription/im,
  );
  expect(account.state.requests.join()).not.toContain('sender');

  account.state.answer = { errorMessage: 'Task timed out' };
  expect(await runDoctor()).toContain('the subscriptions were not checked');
});

test.each([
  [
    '111111111111',
    [
      {
        receiver: 'a@example.com',
        error: { message: expect.stringMatching(/in Prod-\S+, .* alarms is not confirmed/) },
      },
    ],
  ],
  ['222222222222', [{ status: 'sent' }, { status: 'skipped', reason: expect.stringContaining('list-subscriptions') }]],
])('`notify test` covers the topics of a second vault in the account %s', async (id, receivers) => {
  const s3 = `{ bucket: acme-second, account: '${id}', region: eu-west-1 }`;
  await using account = await startAccount(`${NOTIFY}secondVault: { s3: ${s3} }\n`);
  account.state.answer = createAnswer([ADDRESS]);

  expect(await account.json('notify', 'test')).toMatchObject({ receivers });
});

test('`notify test` says so if the second vault’s stack is not deployed', async () => {
  const s3 = `{ bucket: acme-other, account: '111111111111', region: eu-west-1 }`;
  await using account = await startAccount(`${NOTIFY}secondVault: { s3: ${s3} }\n`);
  account.state.answer = createAnswer([ADDRESS]);

  expect(await account.json('notify', 'test')).toMatchObject({
    receivers: [{ status: 'sent' }, { status: 'skipped', reason: expect.stringContaining('no stack in eu-west-1') }],
  });
});
