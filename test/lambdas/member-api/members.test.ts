import { describe, expect, test } from '@jest/globals';
import { readMemberVersions, updateMember } from '#vault/members/members.ts';
import {
  BANK_A,
  BANK_B,
  createApiFixture,
  getOperatorRegistry,
  OPERATOR,
  PASSED_CHECK,
  STRANGER,
} from '../../support/members/api-fixture.ts';

const BUCKET = { bucket: 'bank-a-ledgers', region: 'eu-west-1' };
const put = '/members/bank-a/destination';
const one = '/members/bank-a';

describe('a member that registers itself', () => {
  test('a consortium member can register its own bucket, and gets no backups until it turns uploads on', async () => {
    const fixture = createApiFixture();
    const { status, json } = await fixture.call(BANK_A, 'PUT', put, BUCKET);
    expect({ status, json }).toMatchObject({
      status: 200,
      json: {
        destination: { kind: 'bucket', account: '222222222222', ...BUCKET },
        state: 'invited',
        environmentBackupTarget: false,
        checkWanted: true,
        by: 'arn:aws:sts::222222222222:assumed-role/ledger-ops/ann',
      },
    });
    expect((await fixture.call(BANK_A, 'GET', one)).json).toMatchObject({ ...json, totals: { files: 0 }, behind: [] });
  });

  test('repeating a member’s registration changes nothing', async () => {
    const fixture = createApiFixture();
    const first = await fixture.call(BANK_A, 'PUT', put, BUCKET);
    expect(await fixture.call(BANK_A, 'PUT', put, BUCKET)).toEqual(first);
    expect((await fixture.call(BANK_A, 'PUT', put, { ...BUCKET, region: 'eu-west-2' })).json.n).toBe(2);
  });

  test('a member’s request to resend all files counts toward its daily limit of bucket registrations', async () => {
    const fixture = createApiFixture();
    const { json } = await fixture.call(BANK_A, 'PUT', put, { ...BUCKET, again: false });
    await updateMember(getOperatorRegistry(fixture), 'bank-a', PASSED_CHECK);
    const again = () => fixture.call(BANK_A, 'PUT', put, { ...BUCKET, again: true });
    expect((await again()).json).toMatchObject({ n: 3, destination: json.destination, check: null, checkWanted: true });
    expect((await readMemberVersions(fixture.vault, 'bank-a')).map(({ value }) => value.since)).toEqual([1, 1, 3]);
    for (let n = 2; n < 10; n++) expect((await again()).status).toBe(200);
    expect(await again()).toMatchObject({ status: 429, json: { error: { name: 'TooManyActs' } } });
  });

  test('if a member registers two buckets at once, both requests succeed and are saved one after the other', async () => {
    const fixture = createApiFixture();
    const asked = ['one', 'two'].map((bucket) =>
      fixture.call(BANK_A, 'PUT', put, { ...BUCKET, bucket: `a-${bucket}` }),
    );
    expect((await Promise.all(asked)).map(({ status }) => status)).toEqual([200, 200]);
    const versions = await readMemberVersions(fixture.vault, 'bank-a');
    expect(versions.map(({ value }) => value.n)).toEqual([1, 2]);
    expect(versions[1]?.value.previous).toBe(versions[0]?.sha256);
  });

  test('a consortium member that registers too often is refused for the day, and others are not', async () => {
    const fixture = createApiFixture();
    const statuses = [];
    for (let n = 0; n < 11; n++)
      statuses.push((await fixture.call(BANK_A, 'PUT', put, { ...BUCKET, bucket: `a-bucket-${n}` })).status);
    expect(statuses).toEqual([...Array.from({ length: 10 }, () => 200), 429]);
    expect((await fixture.call(BANK_B, 'PUT', '/members/bank-b/destination', BUCKET)).status).toBe(200);
    fixture.later(86_401);
    expect((await fixture.call(BANK_A, 'PUT', put, { ...BUCKET, bucket: 'a-bucket-12' })).status).toBe(200);
  });

  test('the API refuses a consortium member’s settings changes after too many in one day', async () => {
    const fixture = createApiFixture();
    await fixture.call(BANK_A, 'PUT', put, BUCKET);
    const statuses = [];
    for (let n = 0; n < 200; n++)
      statuses.push((await fixture.call(BANK_A, 'PATCH', one, { environmentBackupTarget: n % 2 === 0 })).status);
    expect(statuses.slice(-2)).toEqual([200, 429]);
  });

  test.each([
    ['an account of its own choice', { account: '999999999999' }],
    ['an endpoint, such as a service of ours', { endpoint: 'http://169.254.169.254' }],
    ['a destination type of its own choice', { kind: 'folder' }],
    ['an IP address as a bucket name', { bucket: '169.254.169.254' }],
    ['a path as a bucket name', { bucket: '../vault' }],
    ['an access point’s alias', { bucket: 'something-s3alias' }],
    ['an invalid Region', { region: 'evil.example.com/' }],
    ['a key by its alias', { kmsKey: 'arn:aws:kms:eu-west-1:222222222222:alias/mine' }],
  ])('the API refuses a consortium member’s bucket registration that has %s', async (_what, field) => {
    const fixture = createApiFixture();
    const { status, json } = await fixture.call(BANK_A, 'PUT', put, { ...BUCKET, ...field });
    expect({ status, name: json.error.name }).toEqual({ status: 400, name: 'RequestInvalid' });
    expect(fixture.vault.objects.size).toBe(0);
  });

  test.each([
    ['NameElsewhere', { bucket: 'ledgers-999999999999-eu-west-1-an' }],
    ['NameElsewhere', { bucket: 'ledgers-222222222222-eu-west-2-an' }],
    ['KeyElsewhere', { kmsKey: 'arn:aws:kms:eu-west-1:999999999999:key/1234abcd' }],
    ['KeyElsewhere', { kmsKey: 'arn:aws:kms:eu-west-2:222222222222:key/1234abcd' }],
    ['VaultItself', { bucket: 'acme-vault' }],
  ])('registering a member’s bucket fails with the error %s for the fields %j', async (name, field) => {
    const { status, json } = await createApiFixture().call(BANK_A, 'PUT', put, { ...BUCKET, ...field });
    expect({ status, error: json.error }).toMatchObject({ status: 400, error: { name, remedy: expect.any(String) } });
  });

  test('a consortium member can register a bucket with its own KMS key', async () => {
    const kmsKey = 'arn:aws:kms:eu-west-1:222222222222:key/1234abcd';
    const bucket = 'ledgers-222222222222-eu-west-1-an';
    const { json } = await createApiFixture().call(BANK_A, 'PUT', put, { ...BUCKET, bucket, kmsKey });
    expect(json.destination).toMatchObject({ bucket, kmsKey });
  });
});

describe('a member that changes its entry', () => {
  test('a consortium member can opt in to uploads, pause and resume them, and choose chains', async () => {
    const fixture = createApiFixture();
    await fixture.call(BANK_A, 'PUT', put, BUCKET);
    await updateMember(getOperatorRegistry(fixture), 'bank-a', PASSED_CHECK);
    const patched = async (body: object) => (await fixture.call(BANK_A, 'PATCH', one, body)).json;
    expect(await patched({ environmentBackupTarget: true })).toMatchObject({ state: 'active', chains: null });
    expect(await patched({ environmentBackupTarget: false })).toMatchObject({ state: 'checked', targetSince: null });
    expect(await patched({ environmentBackupTarget: true, chains: ['consortium'] })).toMatchObject({
      state: 'active',
      chains: ['consortium'],
    });
    expect((await fixture.call(BANK_A, 'PATCH', one, { chains: ['another'] })).json.error.name).toBe('NoSuchChain');
    expect(await patched({ chains: null })).toMatchObject({ state: 'active', chains: null });
  });

  test('a consortium member can turn block file uploads on or off, and omitted settings stay unchanged', async () => {
    const fixture = createApiFixture();
    expect((await fixture.call(BANK_A, 'PUT', put, BUCKET)).json.chainFiles).toBe(true);
    await updateMember(getOperatorRegistry(fixture), 'bank-a', PASSED_CHECK);
    const patched = async (body: object) => (await fixture.call(BANK_A, 'PATCH', one, body)).json;
    const without = await patched({ environmentBackupTarget: true, chainFiles: false });
    expect(without).toMatchObject({ state: 'active', chainFiles: false });
    fixture.later(60);
    expect(await patched({ chains: null })).toMatchObject({ n: without.n, chainFiles: false });
    expect((await fixture.call(BANK_A, 'GET', one)).json).toMatchObject({ chainFiles: false });
    expect((await fixture.call(BANK_A, 'PUT', put, { ...BUCKET, bucket: 'another-one' })).json.chainFiles).toBe(false);
    await updateMember(getOperatorRegistry(fixture), 'bank-a', PASSED_CHECK);
    await patched({ environmentBackupTarget: true });
    fixture.later(60);
    const started = fixture.started.length;
    const again = await patched({ chainFiles: true });
    // What it missed is a backfill, as it was when it became a target.
    expect(again).toMatchObject({ chainFiles: true, targetSince: '2026-11-01T00:02:00.000Z' });
    expect(fixture.started).toHaveLength(started + 1);
    expect(await patched({ chainFiles: true })).toMatchObject({ n: again.n });
  });

  test.each([
    {},
    { state: 'active' },
    { chainFiles: null },
    { chainFiles: 'no' },
    { paused: true },
    { environmentBackupTarget: 'yes' },
    { chains: ['..'] },
  ])('the API refuses a consortium member’s settings change of %j', async (body) => {
    const fixture = createApiFixture();
    await fixture.call(BANK_A, 'PUT', put, BUCKET);
    expect((await fixture.call(BANK_A, 'PATCH', one, body)).status).toBe(400);
  });

  test('a member’s request for a bucket check is recorded once, and stays pending until the check runs', async () => {
    const fixture = createApiFixture();
    await fixture.call(BANK_A, 'PUT', put, BUCKET);
    await updateMember(getOperatorRegistry(fixture), 'bank-a', PASSED_CHECK);
    const before = (await fixture.call(BANK_A, 'GET', one)).json;
    expect(before.checkWanted).toBe(false);
    const asked = await fixture.call(BANK_A, 'POST', `${one}/check`);
    expect(asked).toMatchObject({ status: 202, json: { checkWanted: true, n: before.n + 1, state: 'checked' } });
    expect((await fixture.call(BANK_A, 'POST', `${one}/check`, {})).json.n).toBe(before.n + 1);
    await updateMember(getOperatorRegistry(fixture), 'bank-a', PASSED_CHECK);
    expect((await fixture.call(BANK_A, 'GET', one)).json.checkWanted).toBe(false);
  });

  test('an unregistered member’s request gets an error that says to register first', async () => {
    const fixture = createApiFixture();
    for (const [method, url] of [
      ['GET', one],
      ['PATCH', one],
      ['POST', `${one}/check`],
    ] as const) {
      const body = method === 'PATCH' ? { environmentBackupTarget: true } : undefined;
      const { status, json } = await fixture.call(BANK_A, method, url, body);
      expect({ status, name: json.error.name }).toEqual({ status: 404, name: 'NotRegistered' });
    }
  });

  test('a member can lift an automatic upload suspension by re-registering, but not one made by the operator', async () => {
    const fixture = createApiFixture();
    await fixture.call(BANK_A, 'PUT', put, BUCKET);
    const suspended = (name: string) => ({ what: 'suspend', fault: { name, message: 'm', remedy: 'r' } }) as const;
    await updateMember(getOperatorRegistry(fixture), 'bank-a', suspended('SUSPENDED'));
    const refused = await fixture.call(BANK_A, 'PUT', put, { ...BUCKET, bucket: 'another-one' });
    expect(refused).toMatchObject({ status: 409, json: { error: { name: 'SuspendedByOperator' } } });
    await fixture.call(BANK_A, 'PATCH', one, { environmentBackupTarget: true });
    await fixture.call(BANK_A, 'POST', `${one}/check`);
    expect((await fixture.call(BANK_A, 'GET', one)).json.state).toBe('suspended');
    // A fault that comes after it, as of a delivery under way, is no way around it.
    await updateMember(getOperatorRegistry(fixture), 'bank-a', suspended('OWNER_CHANGED'));
    expect(await fixture.call(BANK_A, 'PUT', put, { ...BUCKET, bucket: 'another-one' })).toMatchObject({ status: 409 });
    await fixture.call(BANK_B, 'PUT', '/members/bank-b/destination', BUCKET);
    await updateMember(getOperatorRegistry(fixture), 'bank-b', suspended('OWNER_CHANGED'));
    const again = await fixture.call(BANK_B, 'PUT', '/members/bank-b/destination', BUCKET);
    expect(again.json).toMatchObject({ state: 'invited', fault: null });
  });

  test('a removed member cannot change anything or register again', async () => {
    const fixture = createApiFixture();
    await fixture.call(BANK_A, 'PUT', put, BUCKET);
    await updateMember(getOperatorRegistry(fixture), 'bank-a', { what: 'leave' });
    const patched = await fixture.call(BANK_A, 'PATCH', one, { environmentBackupTarget: true });
    expect(patched).toMatchObject({ status: 409, json: { error: { name: 'MemberActRefused' } } });
    expect(await fixture.call(BANK_A, 'PUT', put, BUCKET)).toMatchObject({
      status: 409,
      json: { error: { name: 'SuspendedByOperator' } },
    });
  });
});

describe('anyone other than the member', () => {
  const routes = [
    ['GET', ''],
    ['PATCH', ''],
    ['PUT', '/destination'],
    ['DELETE', '/destination'],
    ['POST', '/check'],
    ['GET', '/receipts'],
    ['GET', '/proofs'],
    ['GET', '/history'],
  ] as const;

  test.each(routes)(
    'the API request %s /members/{id}%s gets the same 403 for every caller other than that member',
    async (method, rest) => {
      const fixture = createApiFixture();
      const asked = [
        await fixture.call(BANK_B, method, `/members/bank-a${rest}`, BUCKET),
        await fixture.call(STRANGER, method, `/members/bank-a${rest}`, BUCKET),
        await fixture.call(OPERATOR, method, `/members/bank-a${rest}`, BUCKET),
        await fixture.call(BANK_A, method, `/members/nobody${rest}`, BUCKET),
        await fixture.call(BANK_A, method, `/members/__proto__${rest}`, BUCKET),
        await fixture.call(BANK_A, method, `/members/bank-a%2f..%2fbank-b${rest}`, BUCKET),
      ];
      const answers = asked.map(({ status, json }) => [status, json.error.name]);
      expect(answers).toEqual(asked.map(() => [403, 'NotYourMember']));
      expect(fixture.vault.objects.size).toBe(0);
    },
  );

  test.each(routes)('the API request %s /members/{id}%s is refused if it is not signed', async (method, rest) => {
    const { status, json } = await createApiFixture().call(undefined, method, `/members/bank-a${rest}`, BUCKET);
    expect({ status, name: json.error.name }).toEqual({ status: 403, name: 'CallerUnknown' });
  });

  test('path traversal in a request to the members’ API gives no access', async () => {
    const fixture = createApiFixture();
    const dotted = await fixture.call(BANK_A, 'PUT', '/members/bank-a/../bank-b/destination', BUCKET);
    expect(dotted).toMatchObject({ status: 403, json: { error: { name: 'NotYourMember' } } });
    for (const path of [
      '/members/bank-a/../../nodes/consortium/backup',
      '/members/..%2f..%2fsets',
      '//evil.example/x',
      '/',
      '',
    ]) {
      expect([403, 404]).toContain((await fixture.call(BANK_A, 'GET', path)).status);
    }
    expect(fixture.vault.objects.size).toBe(0);
  });
});

describe('a request to the members’ API', () => {
  test('the members’ API refuses an oversized or malformed request before reading the vault', async () => {
    const fixture = createApiFixture();
    const bodies = [
      `"${'x'.repeat(9000)}"`,
      '{"bucket":',
      '[]',
      'null',
      '{"bucket":"b"}',
      JSON.stringify({ ...BUCKET, more: 1 }),
    ];
    const statuses = [];
    for (const body of bodies) statuses.push((await fixture.call(BANK_A, 'PUT', put, body)).status);
    expect(statuses).toEqual([413, 400, 400, 400, 400, 400]);
    expect((await fixture.call(BANK_A, 'GET', `${one}/receipts?after=-1`)).status).toBe(400);
    expect((await fixture.call(BANK_A, 'GET', `${one}/receipts?before=1`)).status).toBe(400);
    expect((await fixture.call(BANK_A, 'POST', `${one}/check`, { account: '1' })).status).toBe(400);
    for (const method of ['DELETE', 'TRACE', 'CONNECT', 'OPTIONS', 'b ad']) {
      expect(await fixture.call(BANK_A, method, one)).toMatchObject({
        status: 404,
        json: { error: { name: 'NoSuchRoute' } },
      });
    }
  });

  test('the ARN of whoever registers a consortium member’s bucket is stored truncated to 300 characters', async () => {
    const fixture = createApiFixture();
    const arn = `arn:aws:iam::222222222222:user/${'p'.repeat(500)}/ann`;
    expect((await fixture.call({ ...BANK_A, arn }, 'PUT', put, BUCKET)).status).toBe(200);
    expect((await fixture.call(BANK_A, 'GET', one)).json.by).toBe(arn.slice(0, 300));
  });

  test('if a member’s stored registration was tampered with, the API logs it but tells the caller no details', async () => {
    const fixture = createApiFixture();
    fixture.vault.objects.set('members/bank-a/00000001.json', Buffer.from('{"secret":1}'));
    const { status, json } = await fixture.call(BANK_A, 'GET', one);
    expect({ status, name: json.error.name }).toEqual({ status: 500, name: 'NotAnswered' });
    expect(JSON.stringify(json)).not.toMatch(/secret|members\//);
    expect(fixture.failures).toMatchObject([{ name: 'NotADocument' }]);
  });
});

describe('a member’s change through the API', () => {
  test('the members’ API starts a background job for a settings change or check request, but not for a read', async () => {
    const fixture = createApiFixture();
    await fixture.call(BANK_A, 'PUT', put, BUCKET);
    await fixture.call(BANK_A, 'PATCH', one, { environmentBackupTarget: true });
    await updateMember(getOperatorRegistry(fixture), 'bank-a', PASSED_CHECK);
    await fixture.call(BANK_A, 'POST', `${one}/check`);
    await fixture.call(BANK_A, 'GET', one);
    await fixture.call(STRANGER, 'PUT', put, BUCKET);
    expect(fixture.started).toHaveLength(3);
  });

  test('each settings change by a member starts a workflow run, but a request that changes nothing does not', async () => {
    const fixture = createApiFixture();
    await fixture.call(BANK_A, 'PUT', put, BUCKET);
    await fixture.call(BANK_A, 'PATCH', one, { environmentBackupTarget: true });
    expect(fixture.started).toEqual(['bank-a_20261101T0000', 'bank-a_20261101T0000_2']);
    const before = fixture.started.length;
    await fixture.call(BANK_A, 'PATCH', one, { environmentBackupTarget: true });
    await fixture.call(BANK_A, 'PUT', put, BUCKET);
    expect(fixture.started).toHaveLength(before);
    fixture.later(60);
    await fixture.call(BANK_A, 'PATCH', one, { environmentBackupTarget: false });
    expect(fixture.started.at(-1)).toBe('bank-a_20261101T0001_3');
  });

  test('the API saves a consortium member’s bucket and answers 200 even if it cannot start an upload to it', async () => {
    const fixture = createApiFixture();
    const failing = { start: async () => Promise.reject(new Error('throttled')) };
    Object.assign(fixture.ports, { deliveries: failing });
    expect((await fixture.call(BANK_A, 'PUT', put, BUCKET)).status).toBe(200);
    expect(fixture.failures).toHaveLength(1);
    expect((await readMemberVersions(fixture.vault, 'bank-a')).length).toBe(1);
  });
});
