import { beforeAll, describe, expect, test } from '@jest/globals';
import aslValidator from 'asl-validator';
import { App, Stack } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { NetworkName } from '#core/names.ts';
import { getCopyPrefix } from '#core/restore/database-copy.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { LedgerBackup } from '#lib/sets/ledger-backup.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { extractDefinitionWithStepNames } from '#lib/steps/workflow-definition.ts';
import { readStepSettings } from '../../support/step-settings.ts';
import { loadBuiltWorkflow } from '../../support/workflows.ts';

interface Statement {
  readonly Effect: string;
  readonly Action: string | string[];
  readonly Resource: unknown;
  readonly Condition?: unknown;
}

let backup: LedgerBackup;
let template: Template;

beforeAll(() => {
  const stack = new Stack(new App({ context: { [UNBUNDLED]: true } }), 'Test');
  const about = { captures: {}, retention: { keepLast: 6, daily: 7 }, timeZone: 'Europe/Zurich' };
  backup = new LedgerBackup(stack, 'LedgerBackup', { network: NetworkName.parse('acme'), ...about });
  template = Template.fromStack(stack);
});

/** Step Functions sets up the delivery of its own logs: that is no data of ours. */
const DELETES = /^(?!logs:).*(Delete|Remove)/;

/** `[policy, statement]` of every role of the stack. */
const statements = (): [string, Statement][] =>
  Object.entries(template.findResources('AWS::IAM::Policy')).flatMap(([id, { Properties }]) =>
    (Properties.PolicyDocument.Statement as Statement[]).map((each): [string, Statement] => [id, each]),
  );

describe('retention on AWS', () => {
  test('the retention workflow that CDK deploys matches the definition file shipped in the package', () => {
    if (backup.retention === undefined) throw new Error('the first group has the retention');
    const { workflow, steps } = backup.retention;
    expect(extractDefinitionWithStepNames(workflow.stateMachine, steps.all)).toEqual(loadBuiltWorkflow('retention'));
    const text = JSON.stringify(loadBuiltWorkflow('retention'));
    const bound = JSON.parse(text.replaceAll(/\$\{(\w+)\}/g, 'arn:aws:lambda:eu-central-1:111111111111:function:$1'));
    expect(aslValidator(bound, { checkArn: true, checkPaths: true })).toMatchObject({ isValid: true });
  });

  test('only the retention Lambda’s role can delete anything', () => {
    const deleting = statements().filter(([, { Action }]) => [Action].flat().some((action) => DELETES.test(action)));
    expect(deleting.length).toBeGreaterThan(0);
    for (const [id] of deleting) expect(id).toContain('RetentionStepsRetainNodeRole');
  });

  test('the retention role may delete only its own deployment’s backup files and tagged snapshots', () => {
    const own = statements().flatMap(([id, each]) => (id.includes('RetainNodeRole') ? [each] : []));
    const about = (action: string) => own.filter(({ Action }) => [Action].flat().includes(action));
    expect(JSON.stringify(about('s3:DeleteObject').map(({ Resource }) => Resource))).toContain('/acme/sets/*/runs/*');
    expect(JSON.stringify(about('rds:DeleteDBSnapshot'))).toMatch(
      /:snapshot:ledgerhold-4-acme-\*.*:cluster-snapshot:ledgerhold-4-acme-\*/,
    );
    expect(about('rds:DeleteDBClusterSnapshot')).toMatchObject([
      { Condition: { StringEquals: { 'aws:ResourceTag/ledgerhold:network': 'acme' } } },
    ]);
  });

  test('the retention role may delete only the databases and secrets of this network’s copies', () => {
    const about = (action: string) =>
      statements().flatMap(([, each]) => ([each.Action].flat().includes(action) ? each : []));
    const names = `${getCopyPrefix('acme', sha256)}*`;
    const listNames = (action: string) =>
      JSON.stringify(about(action).map(({ Resource }) => Resource)).match(/:(db|cluster|secret):[^"]*/g);

    expect(listNames('rds:DeleteDBInstance')).toEqual([`:db:${names}`, `:cluster:${names}`]);
    expect(about('rds:DeleteDBCluster')).toMatchObject([
      { Condition: { StringLike: { 'aws:ResourceTag/ledgerhold:copy': names } } },
    ]);
    expect(listNames('secretsmanager:DeleteSecret')).toEqual([`:secret:${names}`]);
  });

  test('the retention role may read backup metadata, but no dumps or node keys', () => {
    const reads = statements()
      .filter(([id, { Action }]) => id.includes('RetainNodeRole') && [Action].flat().includes('s3:GetObject'))
      .flatMap(([, { Resource }]) => [Resource].flat().map((each) => JSON.stringify(each)));
    const patterns = reads.map((arn) => /\/acme\/([^"]*)"/.exec(arn)?.[1]);
    expect(patterns.toSorted()).toEqual(['*.json', '*.pem', '*.sig']);
  });

  test('the bucket policy lets nobody delete manifests or other backup metadata, not even retention', () => {
    const [policy] = Object.values(template.findResources('AWS::S3::BucketPolicy')).flatMap(({ Properties }) =>
      Properties.PolicyDocument.Statement.filter(({ Sid }: { Sid?: string }) => Sid === 'RecordsStay'),
    );
    expect(policy).toMatchObject({ Effect: 'Deny', Principal: { AWS: '*' } });
    for (const kind of ['receipts', 'manifests', 'tombstones'])
      expect(JSON.stringify(policy.Resource)).toContain(`/acme/sets/*/${kind}/*`);
  });

  test('the retention Lambda gets the retention policy, and no node’s settings', () => {
    const policy = { keep: { keepLast: 6, daily: 7 }, timeZone: 'Europe/Zurich' };
    expect(readStepSettings(backup, 'retain-node')).toEqual(policy);
  });

  test('deleted objects stay recoverable for a month, and then expire', () => {
    template.hasResourceProperties('AWS::S3::Bucket', {
      LifecycleConfiguration: { Rules: [{ NoncurrentVersionExpiration: { NoncurrentDays: 30 }, Status: 'Enabled' }] },
    });
  });
});
