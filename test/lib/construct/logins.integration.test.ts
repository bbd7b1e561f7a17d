import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, Duration, Stack } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { type IVpc, Vpc } from 'aws-cdk-lib/aws-ec2';
import { DatabaseInstance } from 'aws-cdk-lib/aws-rds';
import { Ledgerhold } from '#lib/cdk.ts';
import type { PositionsProps, ResumesProps } from '#lib/props.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-logins-'));
afterAll(() => rmSync(outdir, { recursive: true }));

function define(positions: PositionsProps, resumes?: ResumesProps): Stack {
  const app = new App({ outdir, context: { [UNBUNDLED]: true } });
  const stack = new Stack(app, 'Ledger', { env: { account: '111111111111', region: 'eu-central-1' } });
  const importDatabase = (instanceIdentifier: string) =>
    DatabaseInstance.fromDatabaseInstanceAttributes(stack, instanceIdentifier, {
      instanceIdentifier,
      instanceEndpointAddress: 'db.example.com',
      port: 5432,
      securityGroups: [],
    });
  const schedule = { every: Duration.days(3), at: '02:30' };
  const components = {
    participant: { database: importDatabase('ledger'), positions },
    ...(resumes && { exchange: { role: 'app', database: importDatabase('exchange'), positions, resumes } }),
  };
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

test('`resumes` reaches the stack’s config, and its column the probe', () => {
  const resumes = { by: 'record-time', table: 'ingestion', column: 'at', paymentTtl: Duration.minutes(10) } as const;
  const template = Template.fromStack(define({ iamUser: 'probe', databaseName: 'db' }, resumes));
  const toText = (part: object) => JSON.stringify(part).replaceAll('\\', '');

  expect(toText(template.findOutputs('*'))).toContain('"paymentTtl":"600 seconds"');
  expect(toText(template.findResources('AWS::Lambda::Function'))).toContain(
    '"recordTime":{"table":"ingestion","column":"at"}',
  );
});
