import { randomUUID } from 'node:crypto';
import { tmpdir } from 'node:os';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import type { MemberAction } from '#core/members/members.ts';
import { Instant } from '#core/names.ts';
import { openMemberConsole } from '#features/console/member-console.ts';
import { startFaultyS3 } from '#test/fakes/aws/faulty-s3.ts';
import { MemberStore } from '#test/fakes/member-store.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { createTestContext } from '#test/support/context.ts';
import { type Loopback, serve } from '#test/support/loopback.ts';
import { createApiFixture, getOperatorRegistry, PASSED_CHECK } from '#test/support/members/api-fixture.ts';
import { serveMemberApi } from '#test/support/members/api-server.ts';
import { deliverOrThrow } from '#test/support/members/deliver-or-throw.ts';
import { sharedToySigner, ToyHistory } from '#test/support/members/toy-deliveries.ts';
import { toFingerprint } from '#vault/logs/trust.ts';
import { readMembers, updateMember } from '#vault/members/members.ts';

const credentials = { accessKeyId: 'of-bank-a', secretAccessKey: randomUUID(), sessionToken: randomUUID() };
const BUCKET = ['--bucket', 'bank-a-ledgers', '--region', 'eu-west-1'];
const original = { ...process.env };
const SETTINGS = {
  AWS_PROFILE: '',
  AWS_ACCESS_KEY_ID: credentials.accessKeyId,
  AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
  AWS_SESSION_TOKEN: credentials.sessionToken,
  AWS_REGION: 'eu-central-1',
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_ENDPOINT_URL_S3: '',
};

let api: ReturnType<typeof createApiFixture>;
let server: Loopback;
beforeEach(async () => {
  Object.assign(process.env, SETTINGS);
  api = createApiFixture();
  server = await serveMemberApi(api, credentials, SETTINGS.AWS_REGION);
});
afterEach(async () => {
  for (const name of Object.keys(SETTINGS)) {
    if (original[name] === undefined) delete process.env[name];
    else process.env[name] = original[name];
  }
  await server[Symbol.asyncDispose]();
});

/** `whileWaiting` runs when the command begins to wait for a check. */
const run = (args: readonly string[], whileWaiting?: () => unknown) =>
  runCli(['member', ...args], {
    cwd: tmpdir(),
    env: { LEDGERHOLD_API: `${server.origin}/v1/`, LEDGERHOLD_MEMBER: 'bank-a' },
    now: api.ports.clock.now,
    onStderr: (text) => void (text.includes('waiting') && whileWaiting?.()),
  });
const member = async (...args: string[]) => {
  const result = await run([...args, '--json']);
  return { exit: result.exit, ...result.json() };
};
const act = (action: MemberAction) => updateMember(getOperatorRegistry(api), 'bank-a', action);
const failCheck = (name: string) =>
  act({
    what: 'check',
    report: {
      at: Instant.parse('2026-11-01T00:00:00.000Z'),
      faults: [{ name, message: 'it is so', remedy: 'Mend it.' }],
    },
  });

test('a consortium member’s self-service commands work without a config file', async () => {
  expect(await member('status')).toMatchObject({ exit: 0, code: 'NOT_REGISTERED' });
  expect(await member('template', '--for', 'Terraform')).toMatchObject({
    prefix: 'ledgerhold/acme/bank-a/',
    role: 'arn:aws:iam::111111111111:role/ledgerhold-acme_Delivery',
  });
  const registered = await run(['register', ...BUCKET], () => act(PASSED_CHECK));
  expect([registered.exit, registered.stdout]).toEqual([
    0,
    expect.stringMatching(/ledgerhold member resume --api \S+ --member bank-a/),
  ]);
  expect(registered.stdout).toMatch(/^bank-a is ready to receive the backups of all chains, but deliveries are off/);
  expect((registered.stderr + registered.stdout).trimEnd().split('\n')).toHaveLength(5);
  expect((await run(['status', '--verbose'])).stdout).toMatch(/last check +passed/);
  expect(await member('template', '--for', 'json')).toMatchObject({ bucket: 'bank-a-ledgers' });
  const history = new ToyHistory(api.vault);
  await history.seal(Buffer.from('first'));
  expect(await member('resume')).toMatchObject({ exit: 0, code: 'ACTIVE', next: null });
  const ports = { ...getOperatorRegistry(api), signer: sharedToySigner, signal: AbortSignal.any([]) };
  const members = (await readMembers(api.vault)).members.map(({ value }) => value);
  await deliverOrThrow({ ...ports, openDestination: () => new MemberStore('bank-a') }, members);
  api.later(1);
  // More than a page.
  for (let n = 0; n < 55; n += 1) await history.seal(Buffer.from('later'));
  expect((await run(['files'])).stdout).toMatch(/^consortium: 56 files, 1 delivered\n +blocks 0-0 .* delivered/);
  expect(await member('set', '--no-chain-files', '--chains', 'consortium')).toMatchObject({
    status: { chainFiles: false, chains: ['consortium'] },
  });
  expect(await member('pause')).toMatchObject({ exit: 0, code: 'PAUSED', status: { environmentBackupTarget: false } });
  expect(await member('leave')).toMatchObject({ exit: 0, code: 'LEFT' });
  expect(await member('resume')).toMatchObject({
    exit: 5,
    error: { message: expect.stringMatching(/^bank-a has left/), remedy: expect.stringMatching(/member status/) },
  });
});

test('the bucket template for a consortium member names the right upload role in another AWS Region', async () => {
  Object.assign(api.ports, { namedRegion: 'eu-north-1' });
  expect(await member('template', '--for', 'cdk')).toMatchObject({
    role: expect.stringMatching(/eu-north-1_Delivery$/),
  });
});

test('`member` commands suggest the next step after a failed bucket check, a suspension or stalled uploads', async () => {
  expect((await run(['register', ...BUCKET], () => api.later(301))).exit).toBe(3);
  const failed = await run(['check'], () => failCheck('OVERWRITABLE'));
  expect([failed.exit, failed.stdout]).toEqual([1, expect.stringMatching(/OVERWRITABLE +it is so[^]*member check/)]);
  await failCheck('EMPTIED');
  expect(await member('status')).toMatchObject({
    exit: 1,
    next: { argv: ['member', 'register', ...BUCKET, '--again'] },
  });
  expect(await member('register', ...BUCKET, '--again', '--no-wait')).toMatchObject({ exit: 0, code: 'CHECK_PENDING' });
  await act(PASSED_CHECK);
  await member('resume');
  await new ToyHistory(api.vault).seal(Buffer.from('blocks'));
  api.later(7 * 3600);
  expect(await member('status')).toMatchObject({
    exit: 1,
    next: { text: expect.stringMatching(/nothing was delivered/) },
  });
  await act({ what: 'suspend', fault: { name: 'SUSPENDED', message: 'unpaid', remedy: 'Ask.' } });
  expect(await member('resume')).toMatchObject({ exit: 1, next: { argv: null } });
  expect(await member('register', ...BUCKET)).toMatchObject({ exit: 5 });
});

test('a consortium member’s self-service commands change nothing on bad input', async () => {
  for (const args of [
    ['register', '--bucket', 'No.Bucket', '--region', 'eu-west-1'],
    ['register', ...BUCKET, '--member', 'bank-b'],
    ['status', '--member', '../nodes/consortium/backup'],
    ['status', '--api', 'not a URL'],
    ['status', '--api', `${server.origin}/v1?x=1`],
    ['status', '--api', server.origin.replace('http:', 'ftp:')],
    ['template', '--for', 'cdk', '--kms', 'alias/mine'],
    ['pause'],
    ['set'],
    ['verify'],
  ])
    expect([args, (await member(...args)).exit]).toEqual([args, 2]);
  expect(api.vault.objects.size).toBe(0);
});

test('a rejected AWS signature is reported without showing the session token', async () => {
  process.env['AWS_SECRET_ACCESS_KEY'] = 'another';
  const { exit, stderr } = await run(['status']);
  expect([exit, stderr.includes(credentials.sessionToken)]).toEqual([2, false]);
  expect(stderr).toMatch(/execute-api:Invoke/);
});

test('`member status` retries after HTTP 429, but fails on a redirect or an HTML response', async () => {
  await member('register', ...BUCKET, '--no-wait');
  const { status } = (await member('status')) as unknown as { status: { totals: object } };
  const answers: [number, string][] = [
    [429, '{}'],
    [200, JSON.stringify({ ...status, added: 1, totals: { ...status.totals, added: 1 } })],
    [302, ''],
    [200, '<html>'],
  ];
  await using other = await serve((_, response) => {
    const [code = 500, body] = answers.shift() ?? [];
    response.writeHead(code, { location: `${server.origin}/v1/members/bank-a` }).end(body);
  });
  const exits = [];
  for (let n = 0; n < 3; n += 1) exits.push((await member('status', '--api', other.origin)).exit);
  expect(exits).toEqual([0, 2, 4]);
});

test('a member’s console does not confirm a copy that has failed its verification, also after registering again', async () => {
  const store = new MemberStore('bank-a');
  await run(['register', ...BUCKET], () => act(PASSED_CHECK));
  await new ToyHistory(api.vault).seal(Buffer.from('first'));
  await member('resume');
  const ports = { ...getOperatorRegistry(api), signer: sharedToySigner, signal: AbortSignal.any([]) };
  const members = (await readMembers(api.vault)).members.map(({ value }) => value);
  await deliverOrThrow({ ...ports, openDestination: () => store }, members);

  const s3 = await startFaultyS3();
  await using _ = { [Symbol.asyncDispose]: () => s3.stop() };
  process.env['AWS_ENDPOINT_URL_S3'] = s3.endpoint;
  for (const [key, bytes] of [...store.objects].filter(([name]) => !name.startsWith('chain/')))
    s3.memory.objects.set(`ledgerhold/acme/bank-a/${key}`, {
      body: Buffer.from(bytes),
      metadata: {},
      modified: api.ports.clock.now(),
    });

  const ctx = createTestContext({ cwd: tmpdir(), clock: api.ports.clock });
  const address = { api: `${server.origin}/v1/`, member: 'bank-a' };
  const publicKey = [toFingerprint(await sharedToySigner.publicKeyPem())];
  const service = await openMemberConsole(ctx, { ...address, publicKey, allowActions: true });
  const readAfter = async (action: object) => {
    service.startAction(action);
    await service.waitUntilIdle();
    return (await service.readView('copy', {})).data;
  };

  expect(await readAfter({ kind: 'resume-copy' })).toMatchObject({ standing: { copy: 'complete' } });
  const failed = { standing: { copy: 'unconfirmed' }, verification: { status: 'violated' } };
  expect(await readAfter({ kind: 'verify-copy' })).toMatchObject(failed);
  const destination = { bucket: 'bank-a-ledgers', region: 'eu-west-1' };
  expect(await readAfter({ kind: 'register-copy', destination })).toMatchObject(failed);
});
