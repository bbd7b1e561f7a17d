import { describe, expect, test } from '@jest/globals';
import { updateMember } from '#vault/members/members.ts';
import { BANK_A, createApiFixture, getOperatorRegistry, PASSED_CHECK } from '../../support/members/api-fixture.ts';

const BUCKET = { bucket: 'bank-a-ledgers', region: 'eu-west-1' };
const put = '/members/bank-a/destination';
const one = '/members/bank-a';

describe('a member that leaves', () => {
  const leave = (fixture: ReturnType<typeof createApiFixture>) => fixture.call(BANK_A, 'DELETE', put);
  const joined = async () => {
    const fixture = createApiFixture();
    await fixture.call(BANK_A, 'PUT', put, BUCKET);
    await updateMember(getOperatorRegistry(fixture), 'bank-a', PASSED_CHECK);
    await fixture.call(BANK_A, 'PATCH', one, { environmentBackupTarget: true });
    return fixture;
  };

  test('a member that leaves the consortium gets no more uploads, and cannot leave twice', async () => {
    const fixture = await joined();
    const left = await leave(fixture);
    expect(left).toMatchObject({ status: 200, json: { state: 'left', environmentBackupTarget: false, n: 4 } });
    expect(left.json).toMatchObject({ destination: BUCKET, checkWanted: false });
    const started = fixture.started.length;
    expect(await leave(fixture)).toEqual(left);
    expect(fixture.started).toHaveLength(started);
    expect((await fixture.call(BANK_A, 'PATCH', one, { environmentBackupTarget: true })).json.error.name).toBe(
      'MemberActRefused',
    );
  });

  test('a consortium member that left can register again, within the daily limit of registrations', async () => {
    const fixture = await joined();
    await leave(fixture);
    const back = await fixture.call(BANK_A, 'PUT', put, BUCKET);
    expect(back.json).toMatchObject({ state: 'invited', environmentBackupTarget: false, checkWanted: true });
    const statuses = [];
    for (let n = 0; n < 9; n++) {
      expect((await leave(fixture)).status).toBe(200);
      statuses.push((await fixture.call(BANK_A, 'PUT', put, BUCKET)).status);
    }
    expect(statuses).toEqual([...Array.from({ length: 8 }, () => 200), 429]);
  });

  test('a consortium member can leave even after reaching its daily limit of API changes', async () => {
    const fixture = await joined();
    for (let n = 0; n < 200; n++) await fixture.call(BANK_A, 'PATCH', one, { environmentBackupTarget: n % 2 === 0 });
    expect((await fixture.call(BANK_A, 'PATCH', one, { chains: ['consortium'] })).status).toBe(429);
    expect((await leave(fixture)).json.state).toBe('left');
  });

  test('a suspended or removed member cannot regain access by leaving and rejoining', async () => {
    const refused = { status: 409, json: { error: { name: 'SuspendedByOperator' } } };
    const suspended = await joined();
    const fault = { name: 'SUSPENDED', message: 'm', remedy: 'r' };
    await updateMember(getOperatorRegistry(suspended), 'bank-a', { what: 'suspend', fault });
    for (let n = 0; n < 2; n++) expect((await leave(suspended)).json.state).toBe('left');
    expect(await suspended.call(BANK_A, 'PUT', put, BUCKET)).toMatchObject(refused);
    const removed = await joined();
    await leave(removed);
    await updateMember(getOperatorRegistry(removed), 'bank-a', { what: 'leave' });
    await leave(removed);
    expect(await removed.call(BANK_A, 'PUT', put, BUCKET)).toMatchObject(refused);
    await updateMember(getOperatorRegistry(removed), 'bank-a', { what: 'invite' });
    expect((await removed.call(BANK_A, 'PUT', put, BUCKET)).status).toBe(200);
  });

  test('the members’ API tells an unregistered member that tries to leave that it is not registered', async () => {
    expect(await leave(createApiFixture())).toMatchObject({ status: 404, json: { error: { name: 'NotRegistered' } } });
  });
});

describe('a member that the operator has removed', () => {
  const takenOut = async () => {
    const fixture = createApiFixture();
    await fixture.call(BANK_A, 'PUT', put, BUCKET);
    await updateMember({ ...getOperatorRegistry(fixture), by: 'root@vault-host' }, 'bank-a', { what: 'leave' });
    return fixture;
  };

  test('a member that left the consortium can read neither the backup list nor the block heights', async () => {
    const fixture = await takenOut();
    const refused = { status: 409, json: { error: { name: 'SuspendedByOperator' } } };
    expect(await fixture.call(BANK_A, 'GET', `${one}/history`)).toMatchObject(refused);
    expect((await fixture.call(BANK_A, 'GET', one)).json).toMatchObject({ state: 'left', behind: [], progress: null });
  });

  test('a removed member cannot see which user or machine removed it', async () => {
    const fixture = await takenOut();
    expect(JSON.stringify(await fixture.call(BANK_A, 'GET', one))).not.toContain('vault-host');
    const suspended = createApiFixture();
    await suspended.call(BANK_A, 'PUT', put, BUCKET);
    const fault = { name: 'SUSPENDED', message: 'suspended by root@vault-host', remedy: 'r' };
    await updateMember({ ...getOperatorRegistry(suspended), by: 'root@vault-host' }, 'bank-a', {
      what: 'suspend',
      fault,
    });
    for (const [method, url, body] of [
      ['GET', one],
      ['PUT', put, BUCKET],
    ] as const) {
      expect(JSON.stringify(await suspended.call(BANK_A, method, url, body))).not.toContain('vault-host');
    }
  });
});

test('a consortium member cannot register a bucket in another AWS partition', async () => {
  const answer = await createApiFixture().call(BANK_A, 'PUT', put, { ...BUCKET, region: 'cn-north-1' });
  expect(answer).toMatchObject({ status: 400, json: { error: { message: expect.stringContaining('partition') } } });
});
