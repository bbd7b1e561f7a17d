import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { Client } from 'pg';
import { startThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { holdStatus } from '#test/fakes/snapshots/state.ts';
import { ServiceFault, serveAwsJson } from '#test/support/aws-json.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { IN_STACK, OWN_KEY, startStack, type TestStack, UNSEEN } from '#test/support/restore/rds-stack.ts';

const RECOVERED = { code: 'RECOVERED' };

/** Keeps the restored instance `backing-up` for some calls. Returns the changes that RDS has accepted meanwhile. */
function holdFirstBackup({ rds, shiftClock }: TestStack, { takesChanges }: { takesChanges: boolean }): string[] {
  const accepted: string[] = [];
  let calls = 0;
  const isBackingUp = () => calls > 0 && calls < 120;
  rds.onCall(({ action, params }) => {
    const restored = [...rds.state.instances.values()].find(({ shape }) => shape.DbiResourceId !== 'db-FIRST');
    if (restored === undefined) return undefined;
    calls += 1;
    const get = () => holdStatus(isBackingUp() ? 'backing-up' : 'available');
    // The fake would make the instance available at each call.
    Object.defineProperty(restored, 'course', { get, set() {}, configurable: true });
    if (!isBackingUp()) return undefined;
    // Six hours in all.
    if (!takesChanges) shiftClock(180_000);
    if (action !== 'ModifyDBInstance' || params['DBInstanceIdentifier'] !== restored.shape.DBInstanceIdentifier)
      return undefined;
    if (!takesChanges) return { code: 'InvalidDBInstanceState' };
    accepted.push('MasterUserPassword' in params ? 'password' : 'name');
    return undefined;
  });
  return accepted;
}

describe('while RDS takes its first backup of a restored instance', () => {
  test('the instance gets its password and name, and only the closing backup waits', async () => {
    await using stack = await startStack();
    const accepted = holdFirstBackup(stack, { takesChanges: true });
    expect(await stack.run('--set', '1')).toMatchObject(RECOVERED);
    expect(accepted).toEqual(['password', 'name']);
    expect(stack.listCalls('RestoreDBInstanceFromDBSnapshot')).toEqual([
      expect.not.objectContaining({ BackupRetentionPeriod: expect.anything() }),
    ]);
  });

  test.each([
    ['password', []],
    ['name', ['--use', 'secret=none']],
  ])('the recovery waits for hours if RDS refuses the %s', async (_, use) => {
    await using stack = await startStack();
    holdFirstBackup(stack, { takesChanges: false });
    expect(await stack.run('--set', '1', ...use)).toMatchObject(RECOVERED);
    expect(stack.rds.log.filter(({ refused }) => refused === 'InvalidDBInstanceState').length).toBeGreaterThan(1);
  });
});

test('a key of another account that the role may not use is refused before the stop', async () => {
  await using stack = await startStack();
  const foreign = OWN_KEY.replace(':111111111111:', ':333333333333:');
  stack.rds.addInstance('ledger', { ...IN_STACK, DbiResourceId: 'db-FIRST', KmsKeyId: foreign });
  await stack.backUp('bank');
  await using kms = await serveAwsJson({
    DescribeKey: () => {
      throw new ServiceFault('AccessDeniedException');
    },
  });
  process.env['AWS_ENDPOINT_URL_KMS'] = kms.origin;
  expect(await stack.run('--set', '2')).toMatchObject({
    error: { name: 'ConditionFailed', message: expect.stringContaining(foreign) },
  });
  expect(stack.listCalls('RestoreDBInstanceFromDBSnapshot')).toEqual([]);
});

test('a cluster whose instances exceed the account’s quota is refused before the stop', async () => {
  await using stack = await startStack({ isCluster: true });
  stack.rds.state.instanceQuota = 3;
  expect(await stack.run('--set', '1')).toMatchObject({
    error: {
      name: 'ConditionFailed',
      message: expect.stringContaining('2 of 3 DBInstances are used, and the recovery needs 2 more'),
    },
  });
  expect(stack.listCalls('RestoreDBClusterFromSnapshot')).toEqual([]);
  stack.rds.state.instanceQuota = 4;
  expect(await stack.run('--set', '1')).toMatchObject(RECOVERED);
});

describeWithPostgres('a node behind an RDS Proxy', () => {
  test('idle connections do not hold up the recovery, a writing one does, and the proxy must leave the old instance', async () => {
    const server = await startThrowawayPostgres();
    await using _ = { [Symbol.asyncDispose]: () => server.stop() };
    await using stack = await startStack();
    const url = new URL(server.url('postgres'));
    await writeFile(join(stack.folder, 'login'), url.href, { mode: 0o600 });
    await stack.editConfig('rds: ledger,', 'rds: ledger, positions: { url: { file: ./login } },');
    const pooled = new Client({ connectionString: url.href, application_name: 'PostgreSQL JDBC Driver' });
    await pooled.connect();
    await using __ = { [Symbol.asyncDispose]: () => pooled.end() };
    const run = (...args: string[]) =>
      stack.json('restore', 'run', '--fenced', '--set', '1', '--timeout', '1s', ...args);
    const inUse = { step: { id: 'stop-bank', state: 'not-done', detail: expect.stringContaining('JDBC') } };
    stack.rds.state.proxies = new Map([['pool', 'ledger']]);

    await pooled.query('BEGIN; SELECT pg_current_xact_id()');
    expect(await run()).toMatchObject(inUse);
    await pooled.query('ROLLBACK');
    expect(await run()).toMatchObject({ step: { ...inUse.step, state: 'unknown' } });
    stack.rds.state.proxies.set('pool', 'other');
    expect(await run()).toMatchObject(inUse);
    stack.rds.state.proxies.set('pool', 'ledger');

    // The proxy follows the old instance, and the restored one cannot be read.
    await stack.editConfig(' positions: { url: { file: ./login } },', '');
    stack.rds.onCall(({ params }) => {
      const name = params['NewDBInstanceIdentifier'];
      if (typeof name === 'string' && name.includes('-old-')) stack.rds.state.proxies?.set('pool', name);
      return undefined;
    });
    expect(await run('--done', ...UNSEEN)).toMatchObject({
      step: { id: 'attach-bank', state: 'not-done', detail: expect.stringContaining('still leads to ledger-old') },
    });
    stack.rds.state.proxies.set('pool', 'ledger');
    expect(await run('--done', 'attach-bank', ...UNSEEN)).toMatchObject(RECOVERED);
  });
});
