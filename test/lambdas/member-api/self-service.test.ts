import { expect, test } from '@jest/globals';
import { findStoppingFault } from '#core/members/alarms.ts';
import { toInstant } from '#core/names.ts';
import type { ChainSource } from '#protocols/ethereum/nodes/chain-source.ts';
import { storeGenesisIfChanged } from '#vault/chain/genesis.ts';
import { readChainManifestsNewestFirst } from '#vault/chain/newest-history.ts';
import { updateMember } from '#vault/members/members.ts';
import {
  BANK_A,
  BANK_B,
  createApiFixture,
  getOperatorRegistry,
  PASSED_CHECK,
} from '../../support/members/api-fixture.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';
import { parseHcl } from '../../support/members/hcl.ts';
import { sharedToySigner } from '../../support/members/toy-deliveries.ts';

const BUCKET = { bucket: 'bank-a-ledgers', region: 'eu-west-1' };
const MEMBER = '/members/bank-a';
const fault = { name: 'ACCESS_DENIED', message: 'denied', remedy: 'Allow it.' };
const getSetup = (query: string) => createApiFixture().call(BANK_A, 'GET', `${MEMBER}/setup?${query}`);

test('the API gives a CloudFormation template whose alarm counts only writes of chains', async () => {
  const { Bucket, Alarm, Topic } = JSON.parse((await getSetup('alarm=ops@example.com')).json.template).Resources;
  expect(Bucket.Properties.MetricsConfigurations).toEqual([
    { Id: 'ledgerhold', Prefix: 'ledgerhold/acme/bank-a/chain/' },
  ]);
  expect(Alarm.Properties).toMatchObject({
    EvaluationPeriods: 36,
    TreatMissingData: 'breaching',
    AlarmActions: [{ Ref: 'Topic' }],
  });
  expect(Topic.Properties.Subscription).toEqual([{ Protocol: 'email', Endpoint: 'ops@example.com' }]);
});

test('the API gives a Terraform module with an alarm, and the statement for an existing key', async () => {
  const kms = `arn:aws:kms:eu-west-1:${BANK_A.account}:key/1234`;
  const { json } = await getSetup(`for=terraform&alarm=ops@example.com&alarmHours=9&kms=${kms}`);
  const { blocks } = parseHcl(json.template, (name) => name);
  expect(blocks['resource.aws_cloudwatch_metric_alarm.ledgerhold']?.attributes).toMatchObject({
    evaluation_periods: 9,
    dimensions: { BucketName: 'local.bucket', FilterId: 'ledgerhold' },
    alarm_actions: ['aws_sns_topic.ledgerhold.arn'],
  });
  expect(json.keyStatement).toMatchObject({ Sid: 'DeliveryThroughS3' });
});

test.each([
  'for=pulumi',
  'alarm=ops',
  'alarmHours=9',
  'alarm=a@example.com&alarmHours=1',
  `bucket=a-${BANK_B.account}-eu-west-1-an`,
])('the API refuses a template with %s', async (query) => expect(await getSetup(query)).toMatchObject({ status: 400 }));

test('one call starts deliveries, and a suspended member that registers again loses neither them nor its alarm', async () => {
  const fixture = createApiFixture();
  const registry = getOperatorRegistry(fixture);
  await fixture.call(BANK_A, 'PUT', `${MEMBER}/destination`, { ...BUCKET, start: true });
  expect((await updateMember(registry, 'bank-a', PASSED_CHECK)).value.state).toBe('active');
  await updateMember(registry, 'bank-a', { what: 'suspend', fault });
  await fixture.call(BANK_A, 'POST', `${MEMBER}/check`);
  expect(fixture.started).toHaveLength(2);
  await fixture.call(BANK_A, 'PUT', `${MEMBER}/destination`, { ...BUCKET, again: true });
  const report = { at: toInstant(registry.clock.now()), faults: [fault] };
  expect(findStoppingFault((await updateMember(registry, 'bank-a', { what: 'check', report })).value)).toEqual(fault);
  expect((await updateMember(registry, 'bank-a', PASSED_CHECK)).value.state).toBe('active');
});

test('a member gets the stored genesis of its chain, or is told that there is none', async () => {
  const { history, vault: sealed } = createDeliveryFixture();
  await history.seal(Buffer.from('a'));
  const { vault, ports, call } = createApiFixture();
  for (const [key, bytes] of sealed.objects) vault.objects.set(key, bytes);
  expect((await call(BANK_A, 'GET', `${MEMBER}/genesis`)).json.error.name).toBe('NoSuchFile');
  const { node } = (await call(BANK_A, 'GET', `${MEMBER}/history`)).json;
  for await (const { value } of readChainManifestsNewestFirst(vault, node))
    await storeGenesisIfChanged({ ...ports, signer: sharedToySigner }, value, {
      genesis: '{"config":{}}',
      monitor: {},
    } as ChainSource);
  expect((await call(BANK_A, 'GET', `${MEMBER}/genesis`)).json).toMatchObject({ node, text: '{"config":{}}' });
  expect((await call(BANK_B, 'GET', `${MEMBER}/genesis`)).status).toBe(403);
});
