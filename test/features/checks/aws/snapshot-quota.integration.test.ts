import { expect, test } from '@jest/globals';
import { fetchSnapshotQuotas } from '#aws/snapshots/quotas.ts';
import { parseConfig } from '#config/parse.ts';
import { createSnapshotQuotaCheck } from '#features/checks/aws/snapshot-quota.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { createFakeRds } from '#test/fakes/snapshots/rds.ts';

const config = (components: string, more = '') =>
  parseConfig(
    'ledgerhold.yaml',
    `
network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./key.pem }
nodes: [{ name: p-1, protocol: canton, enabled: true, components: { participant: ${components} } }]
${more}`,
  );

const clock = { now: () => new Date('2027-01-20T12:00:00Z') };

async function found(components: string, more = '', isProbing = true) {
  const context = { config: config(components, more), clock, isProbing } as unknown as CheckContext;
  const client = createFakeRds({ now: () => new Date(0) }).client({ maxAttempts: 1 });
  return createSnapshotQuotaCheck(() => fetchSnapshotQuotas(client)).run(context);
}

test('`doctor` confirms that the RDS snapshot quota is enough for the default retention', async () => {
  expect(await found('{ rds: ledger-1 }')).toMatchObject([
    { level: 'ok', text: 'at most 27 manual snapshots of instances at a time; the quota is 100' },
  ]);
});

test('`doctor` refuses, and says on which day the configured retention will exceed the RDS snapshot quota, with a fix', async () => {
  const [finding] = await found('{ rdsCluster: ledger-1 }', 'retention: { keepLast: 150 }');
  expect(finding).toMatchObject({ level: 'fail', text: expect.stringContaining('from day 17 on every run fails') });
  expect(finding?.remedy).toContain('a quota of 216');
});

test('a quota that will be exceeded only warns in `status`, and during a recovery', async () => {
  const retention = 'retention: { keepLast: 150 }\n';
  const retained = "{ bucket: kept, keys: { vault: 'arn:aws:kms:eu-central-1:111111111111:key/a' } }";
  const adopted = `aws: { account: '111111111111', region: eu-central-1, retained: ${retained} }`;

  expect(await found('{ rds: ledger-1 }', retention, false)).toMatchObject([{ level: 'warn' }]);
  expect(await found('{ rds: ledger-1 }', retention + adopted)).toMatchObject([
    { level: 'fail', remedy: expect.stringContaining("recoveryStarted: '2027-01-20'") },
  ]);
  const recovering = `${retention}${adopted}\nrecoveryStarted: 2027-01-20`;
  expect(await found('{ rds: ledger-1 }', recovering)).toMatchObject([{ level: 'warn' }]);
});

test('the snapshot quota is not queried if no database is in RDS', async () => {
  const never = () => Promise.reject(new Error('RDS was asked'));
  const context = { config: config('{ postgres: { url: postgres://db/p } }') } as unknown as CheckContext;
  expect(await createSnapshotQuotaCheck(never).run(context)).toEqual([]);
});

test('`doctor` reports that every backup will fail if the RDS snapshot quota is zero', async () => {
  const context = { config: config('{ rds: ledger-1 }') } as unknown as CheckContext;
  const rds = createFakeRds({ now: () => new Date(0) });
  rds.state.quota = 0;
  const check = createSnapshotQuotaCheck(() => fetchSnapshotQuotas(rds.client({ maxAttempts: 1 })));
  expect(await check.run(context)).toMatchObject([
    { level: 'fail', text: expect.stringMatching(/^from day 1 on every run fails: .* the quota is 0$/) },
    { alarm: 'SNAPSHOT_QUOTA' },
  ]);
});

test('`doctor` reports a `snapshotQuota` that the account does not have, for the kinds of snapshots in use', async () => {
  const check = (quota: string) =>
    found('{ rds: ledger-1 }', `aws: { account: '111111111111', region: eu-central-1, snapshotQuota: ${quota} }`);

  expect(await check('300')).toMatchObject([
    { level: 'ok', text: expect.stringContaining('the quota is 100') },
    { level: 'warn', alarm: 'SNAPSHOT_QUOTA', remedy: expect.stringContaining('L-272F1212 --desired-value 300') },
  ]);
  expect(await check('{ clusters: 300 }')).toMatchObject([{ level: 'ok' }]);
});
