import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, CfnOutput, CrossStackReferences, NestedStack, ReferenceStrength, Stack } from 'aws-cdk-lib';
import { CfnDBCluster, CfnDBInstance, DatabaseCluster, DatabaseInstance } from 'aws-cdk-lib/aws-rds';
import { DEFAULT_CROSS_STACK_REFERENCES } from 'aws-cdk-lib/cx-api';
import { Ledgerhold } from '#lib/cdk.ts';
import { refuseWeakDatabases } from '#lib/stacks/weak-references.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-references-'));
afterAll(() => rmSync(outdir, { recursive: true }));

function createApp(strength: string) {
  const app = new App({ outdir, context: { [UNBUNDLED]: true, [DEFAULT_CROSS_STACK_REFERENCES]: strength } });
  const data = new Stack(app, 'Data');
  const resource = new CfnDBInstance(data, 'Resource');
  const attributes = {
    instanceIdentifier: resource.ref,
    instanceEndpointAddress: 'db',
    port: 5432,
    securityGroups: [],
  };
  const instance = DatabaseInstance.fromDatabaseInstanceAttributes(data, 'Db', attributes);
  return { app, data, resource, instance, stack: new Stack(app, 'Ledger') };
}

const listMessages = (app: App): string[] =>
  app
    .synth()
    .stacks.flatMap(({ messages }) => messages.map(({ level, entry }) => `${level} ${JSON.stringify(entry.data)}`))
    .filter((text) => text.includes('ledgerhold:weak'));

test('the construct refuses a weak database, warns of a stack with over 75 weak references, and changes neither', () => {
  const { app, stack, instance } = createApp('weak');
  const nodes = [{ name: 'bank', protocol: 'canton', components: { participant: instance } }] as const;
  const { bucket } = new Ledgerhold(stack, 'Backup', { network: 'acme', nodes });
  for (const count of [75, 76])
    new CfnOutput(new Stack(app, `With${count}`), 'Names', { value: bucket.bucketName.repeat(count) });

  expect(listMessages(app)).toEqual([
    expect.stringMatching(/^error .*weak reference to Data\/Db\..*defaultCrossStackReferences.*strong/),
    expect.stringMatching(/^warning .*With76 has 76 weak references.*defaultCrossStackReferences.*strong/),
  ]);
  expect(JSON.stringify(app.synth().getStackByName('Ledger').template)).not.toContain('Fn::ImportValue');
});

test.each([
  ['strong', undefined, 0],
  ['both', undefined, 1],
  ['weak', ReferenceStrength.STRONG, 0],
  ['strong', ReferenceStrength.WEAK, 1],
])('with %s references in the app, and %s ones for the database, there are %i refusals', (strength, own, count) => {
  const { app, stack, resource, instance } = createApp(strength);
  if (own !== undefined) CrossStackReferences.of(resource).produce(own);
  new CfnOutput(stack, 'Name', { value: instance.instanceIdentifier });

  refuseWeakDatabases(stack, [instance]);
  expect(listMessages(app)).toHaveLength(count);
});

test('a nested stack’s weak reference to a cluster is found', () => {
  const { app, data, stack } = createApp('weak');
  const nested = new NestedStack(stack, 'Nested');
  const clusterIdentifier = new CfnDBCluster(data, 'Cluster').ref;
  new CfnOutput(nested, 'Name', { value: clusterIdentifier });

  refuseWeakDatabases(nested, [DatabaseCluster.fromDatabaseClusterAttributes(data, 'Aurora', { clusterIdentifier })]);
  expect(listMessages(app)).toEqual([expect.stringContaining('Data/Aurora')]);
});
