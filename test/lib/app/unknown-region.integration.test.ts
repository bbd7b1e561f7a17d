import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { Annotations, Match } from 'aws-cdk-lib/assertions';
import { type IVpc, SubnetType, Vpc } from 'aws-cdk-lib/aws-ec2';
import { DatabaseInstance, DatabaseInstanceEngine } from 'aws-cdk-lib/aws-rds';
import { Ledgerhold } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

test.each([
  [{}, /--desired-value \d+`/],
  [{ account: '111111111111', region: 'eu-west-1' }, /--desired-value \d+ --region eu-west-1`/],
])('with the `env` %j, the request for a quota ends in %s', (env, ending) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'ledgerhold-region-'));
  const stack = new Stack(new App({ outdir: folder.path, context: { [UNBUNDLED]: true } }), 'Ledger', { env });
  const vpc = new Vpc(stack, 'Vpc') as IVpc;
  const participant = new DatabaseInstance(stack, 'Db', { engine: DatabaseInstanceEngine.POSTGRES, vpc });
  const nodes = [{ name: 'bank', protocol: 'canton', components: { participant } } as const];
  new Ledgerhold(stack, 'Backup', { network: 'acme', retention: { keepLast: 150 }, nodes });

  const refusals = Annotations.fromStack(stack).findError('*', Match.stringLikeRegexp('service-quotas'));
  expect(refusals.map(({ entry }) => entry.data)).toEqual([expect.stringMatching(ending)]);
});

function listMessages(define: (stack: Stack) => void) {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'ledgerhold-region-'));
  const app = new App({ outdir: folder.path, context: { [UNBUNDLED]: true } });
  define(new Stack(app, 'Ledger'));

  const { messages, template } = app.synth().getStackByName('Ledger');
  return { texts: messages.map(({ level, entry }) => `${level}: ${entry.data as string}`), template };
}

test('without `env`, the stand-ins appear nowhere but as the basis of the prices', () => {
  const { texts, template } = listMessages((stack) => {
    const vpc = new Vpc(stack, 'Vpc') as IVpc;
    const participant = new DatabaseInstance(stack, 'Db', { engine: DatabaseInstanceEngine.POSTGRES, vpc });
    const nodes = [{ name: 'bank', protocol: 'canton', components: { participant } } as const];
    new Ledgerhold(stack, 'Backup', { network: 'acme', vpc, recoveryWorkflow: true, nodes });
  });

  const standIn = /us-east-1|0{12}/;
  expect(texts.filter((text) => standIn.test(text))).toEqual([
    expect.stringMatching(/defaults cost about \$[\d.]+ a month at the prices of us-east-1:/),
  ]);
  expect(JSON.stringify(template.Resources) + JSON.stringify(template.Outputs)).not.toMatch(standIn);
});

test.each(['us-east-1', 'eu-west-1'])('without `env`, a member’s bucket in %s may be in another Region', (region) => {
  const { texts } = listMessages((stack) => {
    const subnetConfiguration = [{ name: 'own', subnetType: SubnetType.PRIVATE_ISOLATED }];
    const vpc = new Vpc(stack, 'Vpc', { subnetConfiguration }) as IVpc;
    const members = [{ id: 'bank', account: '222222222222', bucket: 'bank-chain', region }];
    const urls = { monitor: 'https://127.0.0.1:9', validators: { a: 'https://127.0.0.1:9' } };
    const nodes = [{ name: 'chain', protocol: 'ethereum', client: 'besu', ...urls, vpc } as const];
    new Ledgerhold(stack, 'Backup', { network: 'acme', vpc, nodes, settings: { members } });
  });

  expect(texts.filter((text) => text.includes('cross-region-copies'))).toEqual([
    expect.stringMatching(new RegExp(`^warning: the stack has no .*another Region, copies to ${region} `)),
  ]);
});
