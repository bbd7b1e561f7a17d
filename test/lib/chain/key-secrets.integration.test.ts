import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, Duration, Stack } from 'aws-cdk-lib';
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions';
import { Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam';
import { Key } from 'aws-cdk-lib/aws-kms';
import { type ISecret, Secret } from 'aws-cdk-lib/aws-secretsmanager';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { Ledgerhold, type LedgerholdProps } from '#lib/cdk.ts';
import type { ChainAccess } from '#lib/chain/access.ts';
import { buildKeySecretAccess } from '#lib/chain/key-secrets.ts';
import { allowDecryptingSecrets } from '#lib/permissions/secret-keys.ts';
import { StepLambda, UNBUNDLED } from '#lib/steps/step-lambda.ts';
import type { Storage } from '#lib/storage/storage.ts';

const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-key-secrets-'));
afterAll(() => rmSync(outdir, { recursive: true }));

const { recipient } = await generateAgeIdentity();
const TESTED = {
  clientImage: 'hyperledger/besu:26.2.0',
  genesis: join(import.meta.dirname, '../../fixtures/besu/qbft/genesis.json'),
};
const toArn = (n: number) => `arn:aws:secretsmanager:eu-central-1:111111111111:secret:validator-${n}-AbCdEf`;
const importSecrets = (stack: Stack, length: number) =>
  Array.from({ length }, (_, n) => Secret.fromSecretCompleteArn(stack, `Imported${n}`, toArn(n)));

function build(
  createSecrets: (stack: Stack) => ISecret[],
  more: Partial<LedgerholdProps> = { recipients: [recipient] },
) {
  const env = { account: '111111111111', region: 'eu-central-1' };
  const stack = new Stack(new App({ outdir, context: { [UNBUNDLED]: true } }), 'Mine', { env });
  const rpc = 'https://node.example.com';
  const chain = { name: 'chain', protocol: 'ethereum', client: 'besu', monitor: rpc, validators: { a: rpc } } as const;
  const nodes = [{ ...chain, ...(more.testRestoreInFargate && TESTED), keySecrets: createSecrets(stack) }];
  new Ledgerhold(stack, 'Backup', { network: 'acme', nodes, ...more });

  return stack;
}

const listPolicies = (stack: Stack, text: string): string[] =>
  Object.entries(Template.fromStack(stack).toJSON()['Resources']).flatMap(([id, each]) =>
    Object(each).Type.endsWith('Policy') && JSON.stringify(each).includes(text) ? id : [],
  );

test('only the two steps that store keys read the secrets, of which only the tokens are in its environment', () => {
  const tests = { testRestoreEvery: Duration.days(7), testRestoreInFargate: {} };
  const stack = build(
    (scope) => [
      ...importSecrets(scope, 49),
      new Secret(scope, 'Own', { encryptionKey: new Key(scope, 'OwnKey') }) as ISecret,
    ],
    { recipients: [recipient], ...tests },
  );

  const settings = stack.node.findAll().flatMap((each) => (each instanceof StepLambda ? (each.settings ?? []) : []));
  const expected = expect.objectContaining({
    keySecrets: Array.from({ length: 49 }, (_, n) => toArn(n)),
    recipients: [recipient],
  });
  expect(settings.filter((each) => 'keySecrets' in each)).toEqual([expected, expected]);
  Template.fromStack(stack).hasResourceProperties('AWS::Lambda::Function', {
    Environment: { Variables: { KEY_SECRETS: { Ref: Match.stringLikeRegexp('^Own') } } },
  });
  for (const granted of ['GetSecretValue', '"OwnKey', 'node-files'])
    expect(new Set(listPolicies(stack, granted).map((id) => /SealChain|StoreKeys/.test(id)))).toEqual(new Set([true]));
  expect(JSON.stringify(Template.fromStack(stack).findResources('AWS::Scheduler::Schedule'))).toContain(
    'hasKeySecrets',
  );
  Annotations.fromStack(stack).hasNoWarning('*', Match.stringLikeRegexp('does nothing'));
});

test('a run that has failed still stores the keys', () => {
  const machines = Template.fromStack(build((stack) => importSecrets(stack, 1))).findResources(
    'AWS::StepFunctions::StateMachine',
  );
  const texts = Object.values(machines).map(({ Properties }) =>
    Properties.DefinitionString['Fn::Join'][1].filter((part: unknown) => typeof part === 'string').join(''),
  );
  const { States } = JSON.parse(texts.find((text) => text.includes('AgreeOnLastBlock')));

  expect(States.AgreeOnLastBlock.Catch).toMatchObject([{ Next: 'RecordFailure' }]);
  expect(States.RecordFailure).toMatchObject({ Next: 'StoreValidatorKeys', Catch: [{ Next: 'StoreValidatorKeys' }] });
  expect(States.StoreValidatorKeys.Catch).toMatchObject([{ Next: States.StoreValidatorKeys.Next }]);
});

test.each([
  ['besu/bank-a', true],
  ['besu/bank-signer', true],
  ['besu/bank-a-AbCdEf', false],
])('the grant for an ARN that ends with %s allows a suffix: %s', (name, hasPattern) => {
  const arn = `arn:aws:secretsmanager:eu-central-1:111111111111:secret:${name}`;
  const role = new Role(new Stack(), 'Reader', { assumedBy: new ServicePrincipal('lambda.amazonaws.com') });
  const storage = { grant: () => {} } as unknown as Storage;

  buildKeySecretAccess(storage, { environment: { CHAINS: '{}' } } as ChainAccess, {
    keySecrets: [arn],
    recipients: [recipient],
  }).grant(role);

  expect(listPolicies(Stack.of(role), `${arn}-??????`)).toHaveLength(Number(hasPattern));
});

test('a key in another Region may decrypt through Secrets Manager of that Region', () => {
  const stack = build((scope) => importSecrets(scope, 1));

  allowDecryptingSecrets([stack], ['arn:aws:kms:eu-west-1:111111111111:key/1']);

  expect(listPolicies(stack, 'secretsmanager.eu-west-1.amazonaws.*')).toHaveLength(2);
});

test('without secrets, the stack has no permission for them, and says that it backs up no key', () => {
  const stack = build(() => [], {});

  expect([listPolicies(stack, 'GetSecretValue'), listPolicies(stack, 'node-files')]).toEqual([[], []]);
  Annotations.fromStack(stack).hasInfo('*', Match.stringLikeRegexp('backs up no validator’s key'));
});

test.each<[string, Parameters<typeof build>, RegExp]>([
  ['without recipients', [(stack) => importSecrets(stack, 1), {}], /in the construct, `recipients`/],
  ['with an invalid recipient', [(stack) => importSecrets(stack, 1), { recipients: ['age1typo'] }], /age1typo/],
  ['that are known by name', [(stack) => [Secret.fromSecretNameV2(stack, 'Named', 'key')]], /full ARN/],
  [
    'with too many tokens',
    [(stack) => Array.from({ length: 30 }, (_, n) => new Secret(stack, `Own${n}`) as ISecret)],
    /30 `keySecrets` are tokens/,
  ],
])('secrets %s are refused', (_, args, message) => {
  expect(() => build(...args)).toThrow(message);
});
