import { expect, test } from '@jest/globals';
import { BackupPlanJson, toBackupPlanJson } from '#features/status/plan/json.ts';
import { planBackups } from '#features/status/plan/plan.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { CHAIN_NODE_CONFIG, SET_NODE, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();

test('`plan` shows the next block to back up, and which backups retention would keep', async () => {
  await folder.sealSet('one');
  const plan = await planBackups(
    await folder.load([SET_NODE, CHAIN_NODE_CONFIG], { more: 'retention: { keepLast: 1 }' }),
  );
  expect(plan).toMatchObject({
    cost: undefined,
    chains: [{ next: 0 }],
    nodes: [{ everySeconds: 14_400, retention: [{ set: 'toy-1/1', keep: true, snapshots: [] }] }],
  });
  assertMatchesSchema(BackupPlanJson, toBackupPlanJson(plan));
});

test('`plan` shows how much of the RDS snapshot quota is used, and includes members’ copies in the cost', async () => {
  const node = '{ name: p-1, protocol: canton, components: { participant: { rds: a } } }';
  const more = `aws: { account: '111111111111', region: eu-central-1 }
members: [{ id: bank-a, account: '222222222222' }]`;
  const plan = await planBackups(await folder.load([node, CHAIN_NODE_CONFIG], { more }));
  expect(plan).toMatchObject({
    nodes: [{ logs: { rds: ['participant'], pgBackRest: [] } }],
    snapshotBudgets: [{ kind: 'instance' }],
    cost: { members: [{ member: 'bank-a' }] },
  });
  expect(plan.cost?.total).toBeGreaterThan(0);
  assertMatchesSchema(BackupPlanJson, toBackupPlanJson(plan));
});

test('`plan` says that the stack’s KMS key decrypts too, but only if a node is backed up on AWS', async () => {
  const encryption = `{ recipients: [${(await generateAgeIdentity()).recipient}] }`;
  const more = `aws: { account: '111111111111', region: eu-central-1 }`;
  const inRds = '{ name: p-1, protocol: canton, components: { participant: { rds: a } } }';

  const onAws = await planBackups(await folder.load([inRds], { encryption, more }));
  expect(onAws.encrypted).toBe('by age, to 1 recipient; the stack’s KMS key Backups decrypts them too');
  expect((await planBackups(await folder.load([SET_NODE], { encryption }))).encrypted).toBe('by age, to 1 recipient');
});
