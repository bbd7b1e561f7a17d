import { expect, test } from '@jest/globals';
import { startStack, type TestStack } from '#test/support/restore/rds-stack.ts';

const CHOSEN = 'db.r8g.xlarge';
const RECOVERED = { code: 'RECOVERED' };

/** Lets RDS create instances of one class only. Returns the calls that it has accepted. */
function offerOneClass({ rds }: TestStack, code = 'InsufficientDBInstanceCapacity'): string[] {
  const created: string[] = [];
  rds.onCall(({ action, params }) => {
    if (!/^(RestoreDBInstance|CreateDBInstance)/.test(action)) return undefined;
    if (params['DBInstanceClass'] !== CHOSEN) return { code };
    return void created.push(action);
  });
  return created;
}

test('a new recovery gives every instance of a cluster the class that was chosen', async () => {
  await using stack = await startStack({ isCluster: true });
  const created = offerOneClass(stack);
  expect(await stack.run('--use', 'instance-class=large')).toMatchObject({ error: { name: 'UsageError' } });
  expect(await stack.run('--set', '1', '--use', `instance-class=${CHOSEN}`)).toMatchObject(RECOVERED);
  expect(created).toHaveLength(2);
});

test.each([
  ['an instance', false, 1, 'InvalidVPCNetworkStateFault'],
  ['a cluster with a reader', true, 2, 'InsufficientDBInstanceCapacity'],
])('a recovery of %s that has failed on its class goes on with another', async (_, isCluster, instances, code) => {
  await using stack = await startStack({ isCluster });
  const created = offerOneClass(stack, code);
  expect(await stack.run('--set', '1')).toMatchObject({
    error: { name: 'RdsRefused', remedy: expect.stringContaining('--use instance-class=') },
  });
  expect(await stack.run('--use', 'nobody:instance-class=db.t3.large')).toMatchObject({
    error: { name: 'UsageError' },
  });
  expect(await stack.run('--use', 'instance-class=db.t3.large')).toMatchObject({ error: { name: 'RdsRefused' } });
  expect(await stack.run('--use', `participant:instance-class=${CHOSEN}`)).toMatchObject(RECOVERED);
  expect(created).toHaveLength(instances);
  expect(stack.listCalls('RestoreDBClusterFromSnapshot')).toHaveLength(instances - 1);
});
