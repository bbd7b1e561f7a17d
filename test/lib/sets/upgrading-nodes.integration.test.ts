import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, Duration, Stack } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { type IVpc, Vpc } from 'aws-cdk-lib/aws-ec2';
import { DatabaseInstance } from 'aws-cdk-lib/aws-rds';
import { UPGRADING_NODES, UpgradingNodes } from '#lambdas/claim-slot/contract.ts';
import { Ledgerhold } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-upgrading-'));
afterAll(() => rmSync(outdir, { recursive: true }));

test('the first step of a backup may ask only the probe of a node with several sequencers, also for its archive', () => {
  const app = new App({ outdir, context: { [UNBUNDLED]: true } });
  const stack = new Stack(app, 'Ledger', { env: { account: '111111111111', region: 'eu-central-1' } });
  const vpc = new Vpc(stack, 'Vpc') as IVpc;
  const defineNode = (name: string, instances: readonly string[]) => {
    const components = instances.map((id) => {
      const address = { instanceIdentifier: id, instanceEndpointAddress: 'db.example.com', port: 5432 };
      const database = DatabaseInstance.fromDatabaseInstanceAttributes(stack, id, { ...address, securityGroups: [] });
      return [id, { role: 'sequencer', database, positions: { iamUser: 'probe', databaseName: 'sequencer' } }];
    });
    return { name, protocol: 'canton', components: Object.fromEntries(components), probe: { vpc } } as const;
  };
  const upgrading = { ...defineNode('two', ['old', 'new']), archive: { every: Duration.days(7), vpc } };
  new Ledgerhold(stack, 'Backup', { network: 'acme', nodes: [defineNode('one', ['only']), upgrading] });

  const stacks = app.node.findAll().filter((each) => each instanceof Stack);
  const listOfStep = (type: string) =>
    stacks
      .flatMap((each) => Object.entries(Template.fromStack(each).findResources(type)))
      .flatMap(([id, { Properties }]) => (id.includes('ClaimSlot') ? Properties : []));
  const variables = listOfStep('AWS::Lambda::Function').map((each) => each.Environment.Variables[UPGRADING_NODES]);

  expect(variables.flatMap((each) => UpgradingNodes.parse(JSON.parse(each)))).toMatchObject([
    { node: 'two', sources: { new: { id: 'new', at: 'rds:instance:new' } } },
    { node: 'two-archive', probedNode: 'two', sources: { new: { id: 'new' } } },
  ]);
  // Groups are sized for one identifier of each database in a Lambda's environment.
  expect(variables.join()).toContain('{"node":"two","sources":{"old":"rds:instance:old","new":"rds:instance:new"}}');
  expect(JSON.stringify(listOfStep('AWS::IAM::Policy')).match(/_Probe_[^"]+/g)).toEqual(['_Probe_two', '_Probe_two']);
});
