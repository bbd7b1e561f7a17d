import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { Annotations, Match } from 'aws-cdk-lib/assertions';
import { type IVpc, Vpc } from 'aws-cdk-lib/aws-ec2';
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
