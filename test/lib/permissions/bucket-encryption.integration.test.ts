import { expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { createAllStacks } from '#lib/stacks/all-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { BASE_CONFIG, flattenIntrinsics, ISOLATED_NODE, NODE, S3 } from '../../support/second-vault-stacks.ts';

const KEY = 'arn:aws:kms:eu-central-1:111111111111:key/11111111-2222-3333-4444-555555555555';

const listObjects = (value: unknown): Record<string, unknown>[] =>
  typeof value === 'object' && value !== null ? [{ ...value }, ...Object.values(value).flatMap(listObjects)] : [];

test('every function and task of a deployment names the key of its vault, and its role may use that key', () => {
  const dumped = {
    ...ISOLATED_NODE,
    fargate: {},
    components: { participant: { postgres: { url: 'postgres://node@127.0.0.1:9/db' } } },
  };
  const drills = { every: '30 days', fargate: {}, open: true };
  const document = {
    network: 'acme',
    aws: { ...BASE_CONFIG.aws, serverSideEncryption: { kmsKey: KEY }, objectLock: { renew: true }, drills },
    secondVault: { s3: S3, retention: { keepLast: 5 } },
    nodes: [NODE, dumped],
  };
  const config = parseConfigForCdkDeploy('ledgerhold.yaml', JSON.stringify(document));
  const stacks = createAllStacks(new App({ context: { [UNBUNDLED]: true } }), config, document);
  const templates = stacks.map((stack) => flattenIntrinsics(Template.fromStack(stack).toJSON()));
  const second = listObjects(templates.pop());
  const first = listObjects(templates);

  const listValues = (objects: typeof first, beside: string, name: string) => [
    ...new Set(objects.filter((each) => beside in each).map((each) => each[name])),
  ];
  expect(listValues(first, 'VAULT_BUCKET', 'VAULT_SSE')).toEqual([KEY]);
  expect(listValues(second, 'VAULT_BUCKET', 'VAULT_SSE')).toEqual(['<BucketKey>']);
  expect(listValues(first, 'SECOND_BUCKET', 'SECOND_SSE')).toEqual([
    'arn:aws:kms:eu-west-1:222222222222:alias/ledgerhold-acme_Second',
  ]);

  const tasks = first.filter((each) => 'ContainerDefinitions' in each);
  expect(tasks.map((task) => JSON.stringify(task).includes(KEY))).toEqual([true, true]);

  const resources = first.filter((each) => 'Action' in each).map((each) => JSON.stringify(each['Resource'] ?? ''));
  const ofBucketKey = resources.filter((text) => text.includes('BucketKey'));
  expect(ofBucketKey.length).toBeGreaterThan(10);
  expect(ofBucketKey.filter((text) => !text.includes(KEY))).toEqual([]);

  for (const stack of stacks) {
    Annotations.fromStack(stack).hasNoWarning('*', Match.stringLikeRegexp('serverSideEncryption'));
    Annotations.fromStack(stack).hasNoInfo('*', Match.stringLikeRegexp('serverSideEncryption'));
  }
});

test('a key of another Region is refused before it can fail every backup', () => {
  const serverSideEncryption = { kmsKey: KEY.replace('eu-central-1', 'us-east-1') };
  const document = { network: 'acme', aws: { ...BASE_CONFIG.aws, serverSideEncryption }, nodes: [NODE] };
  const config = parseConfigForCdkDeploy('ledgerhold.yaml', JSON.stringify(document));

  const app = new App({ context: { [UNBUNDLED]: true } });
  expect(() => createAllStacks(app, config, document)).toThrow('cannot use in eu-central-1');
});
