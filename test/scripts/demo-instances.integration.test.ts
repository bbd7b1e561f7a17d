import type { DescribeOrderableDBInstanceOptionsCommand, OrderableDBInstanceOption } from '@aws-sdk/client-rds';
import { RDSClient } from '@aws-sdk/client-rds';
import { expect, test } from '@jest/globals';
import { chooseInstances } from '#scripts/demo-aws/instances.ts';

const REGION = 'us-west-2';

/** Each offer is a class, a storage type, and the ends of the zones' names. */
function offer(...offers: readonly (readonly [string, string, ...string[]])[]): RDSClient {
  const all = offers.map(([DBInstanceClass, StorageType, ...zones]): OrderableDBInstanceOption => {
    return { DBInstanceClass, StorageType, AvailabilityZones: zones.map((zone) => ({ Name: REGION + zone })) };
  });
  const client = new RDSClient({ region: REGION, endpoint: 'http://127.0.0.1:1' });
  const send = async ({ input }: DescribeOrderableDBInstanceOptionsCommand) => ({
    OrderableDBInstanceOptions: all.filter((each) => each.DBInstanceClass === input.DBInstanceClass),
  });
  return Object.assign(client, { send });
}

test('the trial takes the cheapest class that RDS offers in two zones, unless one is chosen', async () => {
  const client = offer(
    ['db.t4g.micro', 'gp3', 'a', '-lax-1a'],
    ['db.t3.micro', 'gp2', 'd', 'b'],
    ['db.m6g.large', 'gp3', 'a', 'b', 'c', 'd'],
  );
  expect(await chooseInstances(client, REGION)).toEqual({
    instanceClass: 'db.t3.micro',
    storageType: 'gp2',
    zones: ['us-west-2b', 'us-west-2d'],
  });
  expect(await chooseInstances(client, REGION, 'db.m6g.large')).toMatchObject({ zones: { length: 3 } });
  await expect(chooseInstances(client, REGION, 'db.t4g.micro')).rejects.toThrow('does not offer db.t4g.micro');
});
