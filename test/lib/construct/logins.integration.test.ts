import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, Duration, Stack } from 'aws-cdk-lib';
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions';
import { type IVpc, Vpc } from 'aws-cdk-lib/aws-ec2';
import { DatabaseInstance, DatabaseInstanceEngine } from 'aws-cdk-lib/aws-rds';
import { Ledgerhold } from '#lib/cdk.ts';
import type { PositionsProps } from '#lib/props.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-logins-'));
afterAll(() => rmSync(outdir, { recursive: true }));

function define(positions: PositionsProps): Stack {
  const app = new App({ outdir, context: { [UNBUNDLED]: true } });
  const stack = new Stack(app, 'Ledger', { env: { account: '111111111111', region: 'eu-central-1' } });
  const database = DatabaseInstance.fromDatabaseInstanceAttributes(stack, 'Database', {
    instanceIdentifier: 'ledger',
    instanceEndpointAddress: 'db.example.com',
    port: 5432,
    securityGroups: [],
  });
  const schedule = { every: Duration.days(3), at: '02:30' };
  const components = { participant: { database, positions } };
  const node = {
    name: 'one',
    protocol: 'canton',
    components,
    probe: { vpc: new Vpc(stack, 'Vpc') as IVpc },
    ...schedule,
  } as const;
  new Ledgerhold(stack, 'Backup', { network: 'acme', timeZone: 'Europe/Zurich', nodes: [node] });
  return stack;
}

test('the construct schedules from `at`, and lets the probe log in as `iamUser`', () => {
  const template = Template.fromStack(define({ iamUser: 'probe', databaseName: 'participant' }));
  template.hasResourceProperties('AWS::Scheduler::Schedule', {
    ScheduleExpression: 'cron(30 2 * * ? *)',
    ScheduleExpressionTimezone: 'Europe/Zurich',
  });
  const policies = JSON.stringify(template.findResources('AWS::IAM::Policy'));
  expect(policies).toMatch(/"Action":"rds-db:connect"[^}]*(?:\}[^}]*)?:dbuser:\*\/probe"/);
  expect(JSON.stringify(template.findResources('AWS::Lambda::Function'))).toContain(String.raw`\"rdsIam\":true`);
});

test('`iamUser` needs the name of the database', () => {
  expect(() => define({ iamUser: 'probe' })).toThrow('have `iamUser`');
});

test('synthesis warns of a probe that will not know the name of its database', () => {
  const stack = new Stack(new App({ outdir, context: { [UNBUNDLED]: true } }), 'Ledger');
  const vpc = new Vpc(stack, 'Vpc') as IVpc;
  const create = (id: string, more = {}) =>
    new DatabaseInstance(stack, id, { engine: DatabaseInstanceEngine.POSTGRES, vpc, ...more });
  const components = {
    participant: create('Unnamed'),
    mediator: create('InSecret', { databaseName: 'mediator' }),
    app: { database: create('InProps'), positions: { databaseName: 'app' } },
  };
  new Ledgerhold(stack, 'Backup', {
    network: 'acme',
    nodes: [{ name: 'one', protocol: 'canton', components, probe: { vpc } }],
  });
  const warnings = Annotations.fromStack(stack).findWarning('*', Match.stringLikeRegexp('names no database'));
  expect(warnings.map(({ id }) => id)).toEqual(['/Ledger/Unnamed']);
});
