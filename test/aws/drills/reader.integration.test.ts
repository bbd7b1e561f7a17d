import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda';
import { beforeEach, describe, expect, test } from '@jest/globals';
import { mockClient } from 'aws-sdk-client-mock';
import { createRestoredDatabaseReader } from '#aws/drills/reader.ts';
import { buildIsolatedRestoreTarget, DRILL_PREFIX } from '#core/drills/copies.ts';
import { ComponentName } from '#core/names.ts';
import type { RdsTarget } from '#core/restore/rds.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createFakeRds } from '../../fakes/snapshots/rds.ts';
import { holdStatus } from '../../fakes/snapshots/state.ts';
import { createDeletionHandlers } from '../../support/drills/deletions.ts';
import { DRILL_SUBNET } from '../../support/drills/fixture.ts';
import { captureRestoreTarget } from '../../support/snapshots/rds-copies.ts';

const lambda = mockClient(LambdaClient);
const passwords = new Map<string, string>();
const rds = createFakeRds({ now: () => new Date('2026-11-01T00:00:00Z'), calls: createDeletionHandlers(passwords) });
let target: RdsTarget;

beforeEach(async () => {
  lambda.reset();
  passwords.clear();
  rds.addInstance('ledger');
  rds.state.course = () => () => ({ status: 'available', percent: 100 });
  const place = { client: rds.client(), vault: new MemoryVault(), now: () => new Date(), pass: () => {} };
  const { snapshot } = await captureRestoreTarget({ kind: 'instance', id: 'ledger' }, 'any', place);
  target = buildIsolatedRestoreTarget(snapshot, DRILL_SUBNET, sha256);
  rds.addInstance(target.beside, { MasterUsername: 'master' });
});

const answer = (value: object) => ({ Payload: Buffer.from(JSON.stringify(value)) as never });
const createReader = () =>
  createRestoredDatabaseReader({
    rds: rds.client(),
    lambda: new LambdaClient({}),
    reader: 'reader',
    pause: async () => {},
  });
const read = () => createReader().read(target, 'canton');
const questions = () =>
  lambda
    .commandCalls(InvokeCommand)
    .map(({ args: [{ input }] }) => JSON.parse(Buffer.from(input.Payload as Uint8Array).toString()));

describe('reading a restore test’s RDS instance', () => {
  test('a restore test sets a new password on its RDS instance, and retries until it can log in', async () => {
    const facts = { heights: [{ schema: 'public', status: 'rows', rows: [{ height: '7' }] }] };
    const refused = answer({ errorType: 'WrongPassword', errorMessage: 'no' });
    lambda
      .on(InvokeCommand)
      .resolvesOnce(refused)
      .resolves(answer({ databases: { node: facts } }));
    expect(await read()).toEqual({ node: facts });
    const [first, second] = questions();
    expect(second).toMatchObject({
      user: 'master',
      port: 5432,
      protocol: 'canton',
      host: expect.stringContaining(DRILL_PREFIX),
    });
    expect(second).toEqual(first);
    expect(passwords).toEqual(new Map([[target.beside, second.password]]));
    expect(second.password).toHaveLength(32);
  });

  test('warming uses the login and the databases of the read before it', async () => {
    const reader = createReader();
    lambda.on(InvokeCommand).resolves(answer({ databases: {}, isWarm: true }));
    await reader.read(target, 'canton', ['node']);

    expect(await reader.warm(target, 60)).toBe(true);
    const [first, second] = questions();
    expect(second).toEqual({ ...first, only: ['node'], warmSeconds: 60 });
  });

  test('a restore test reports why its RDS instance is unreadable, and does not retry', async () => {
    lambda.on(InvokeCommand).resolves(answer({ errorType: 'DatabaseNotReadable', errorMessage: 'permission denied' }));
    await expect(read()).rejects.toMatchObject({
      name: 'CopyUnreadable',
      message: expect.stringContaining('permission denied'),
    });
    expect(questions()).toHaveLength(1);
  });

  test.each(['storage-optimization', 'backing-up'])(
    'a restore test does not wait for the end of %s in RDS',
    async (status) => {
      rds.addInstance(target.beside, { MasterUsername: 'master' }, holdStatus(status));
      lambda.on(InvokeCommand).resolves(answer({ databases: {} }));
      expect(await read()).toEqual({});
    },
  );

  test('a restore test asks again while its RDS instance is too busy for a password, for a minute', async () => {
    let refusals = 2;
    rds.onCall(({ action }) =>
      action === 'ModifyDBInstance' && refusals-- > 0 ? { code: 'InvalidDBInstanceState' } : undefined,
    );
    lambda.on(InvokeCommand).resolves(answer({ databases: {} }));
    expect(await read()).toEqual({});
    refusals = 7;
    await expect(read()).rejects.toMatchObject({ name: 'CopyBusy' });
    expect(refusals).toBe(0);
  });

  test.each([
    ['modifying', 'CopyBusy'],
    ['failed', 'CopyUnreadable'],
  ])('an RDS instance that stays %s after its new password gives %s', async (status, name) => {
    rds.addInstance(target.beside, { MasterUsername: 'master' }, holdStatus(status));
    await expect(read()).rejects.toMatchObject({ name, message: expect.stringContaining(status) });
  });

  // A function in a VPC is inactive after 14 days without a call, and drills are further apart.
  const refusal = (name: string) => Object.assign(new Error('The function is not ready'), { name });

  test('a restore test on RDS waits for the Lambda that queries the database to become active', async () => {
    let calls = 0;
    lambda.on(InvokeCommand).callsFake(() => {
      calls += 1;
      if (calls <= 20) throw refusal(calls === 1 ? 'ResourceNotReadyException' : 'ResourceConflictException');
      return answer({ databases: {} });
    });
    expect(await read()).toEqual({});
  });

  test('a restore test fails with a reason if the Lambda that queries RDS never starts', async () => {
    lambda.on(InvokeCommand).rejects(refusal('ResourceConflictException'));
    await expect(read()).rejects.toMatchObject({
      name: 'CopyUnreadable',
      message: expect.stringContaining('ResourceConflictException'),
    });
  });

  test('a restore test does not invoke its database-querying Lambda again after a timeout', async () => {
    lambda.on(InvokeCommand).rejects(refusal('TimeoutError'));
    await expect(read()).rejects.toMatchObject({ name: 'CopyUnreadable' });
    expect(questions()).toHaveLength(1);
  });

  test.each(['c'.repeat(24), `${'c'.repeat(21)}-db`])(
    'a restore test’s temporary database for %s gets a valid Multi-AZ cluster name',
    (name) => {
      const { beside } = buildIsolatedRestoreTarget(
        { ...target.snapshot, component: ComponentName.parse(name) },
        DRILL_SUBNET,
        sha256,
      );
      expect(beside).toMatch(/^[a-z]+(-[a-z0-9]+)+$/);
      expect(beside.length).toBeLessThanOrEqual(52);
    },
  );

  test('a restore test on RDS fails if the instance’s new password never takes effect', async () => {
    lambda.on(InvokeCommand).resolves(answer({ errorType: 'WrongPassword', errorMessage: 'no' }));
    await expect(read()).rejects.toMatchObject({ name: 'CopyUnreadable' });
  });
});
