import { describe, expect, test } from '@jest/globals';
import { Template } from 'aws-cdk-lib/assertions';
import { Config } from '#config/schema.ts';
import { getSecondAccountCopyRoleName, getSnapshotSharingRoleName } from '#core/aws/deployed-names.ts';
import { NetworkName } from '#core/names.ts';
import { buildBackupProps } from '#lib/stacks/backup-props.ts';
import {
  BASE_CONFIG,
  COPIER,
  createStacks,
  flattenIntrinsics,
  ISOLATED_NODE,
  KEEPER,
  listActions,
  listStatements,
  NODE,
  S3,
} from '../../support/second-vault-stacks.ts';

const { main, second } = createStacks();
if (second === undefined) throw new Error('the second vault has a stack');
const ours = Template.fromStack(main);
const theirs = Template.fromStack(second);

describe('the role that starts snapshot copies', () => {
  const own = listStatements(ours, 'AWS::IAM::Policy', /CopySnapshotsRole/);
  const of = (action: string) => own.filter(({ Action }) => [Action].flat().includes(action));

  test('the IAM role that shares RDS snapshots has a fixed, valid name that the off-site account can trust', () => {
    expect(JSON.stringify(ours.findResources('AWS::IAM::Role'))).toContain('"RoleName":"ledgerhold-acme_SecondRds"');
    const longest = NetworkName.parse('x'.repeat(40));
    expect(getSnapshotSharingRoleName(longest).length).toBeLessThanOrEqual(64);
    expect(getSecondAccountCopyRoleName(longest).length).toBeLessThanOrEqual(64);
  });

  test('only the snapshot-copying IAM role may share RDS snapshots, and only those that this stack took', () => {
    const sharing = Object.entries(ours.findResources('AWS::IAM::Policy')).filter(([, policy]) =>
      /rds:Modify\w*Snapshot|rds:\*|"\*:\*"|rds:Modify\*/.test(JSON.stringify(policy)),
    );
    expect(sharing.map(([id]) => id)).toEqual([expect.stringMatching(/CopySnapshotsRole/)]);
    expect(of('rds:ModifyDBSnapshotAttribute')).toMatchObject([
      { Resource: 'arn:aws:rds:eu-central-1:111111111111:snapshot:ledgerhold-4-acme-*' },
    ]);
    expect(of('rds:ModifyDBClusterSnapshotAttribute')).toMatchObject([
      { Resource: 'arn:aws:rds:eu-central-1:111111111111:cluster-snapshot:ledgerhold-4-acme-*' },
    ]);
  });

  test('the IAM role that shares RDS snapshots cannot create, delete or copy them, and reads only metadata', () => {
    expect(listActions(own).filter((action) => /^rds:(?!Describe)/.test(action))).toEqual([
      'rds:ModifyDBClusterSnapshotAttribute',
      'rds:ModifyDBSnapshotAttribute',
    ]);
    expect(of('sts:AssumeRole')).toMatchObject([{ Resource: KEEPER }]);
    const read = of('s3:GetObject').flatMap(({ Resource }) => Resource as string | string[]);
    expect(read.map((each) => each.replace(/^.*?\/(acme\/)?/, ''))).toEqual([
      'sets/*/manifests/*',
      'sets/*/tombstones/*',
      'sets/*/runs/*.snapshot.json',
      'leases/*/seen/*',
      'sets/*/runs/*/copies/*',
    ]);
    expect(of('s3:PutObject').map(({ Resource }) => String(Resource).replace(/^.*?\/(acme\/)?/, ''))).toEqual([
      'leases/*/seen/*',
      'sets/*/runs/*/copies/*',
    ]);
  });
});

describe('the role that copies snapshots in the second account', () => {
  const own = listStatements(theirs, 'AWS::IAM::Policy', /SnapshotKeeper/);
  const of = (action: string) => own.filter(({ Action }) => [Action].flat().includes(action));

  test('the off-site account’s IAM role for copying RDS snapshots trusts only one role of the main account', () => {
    const [keeper] = Object.values(theirs.findResources('AWS::IAM::Role')).map(({ Properties }) =>
      flattenIntrinsics(Properties),
    );
    const may = { Action: 'sts:AssumeRole', Condition: { ArnEquals: { 'aws:PrincipalArn': COPIER } } };
    expect(keeper).toMatchObject({
      RoleName: 'ledgerhold-acme_RdsKeeper',
      AssumeRolePolicyDocument: { Statement: [{ ...may, Principal: { AWS: 'arn:aws:iam::111111111111:root' } }] },
    });
  });

  test('the off-site IAM role may copy this deployment’s RDS snapshots, but not delete, share or restore any', () => {
    expect(listActions(own).filter((action) => action.startsWith('rds:'))).toEqual([
      'rds:AddTagsToResource',
      'rds:CopyDBClusterSnapshot',
      'rds:CopyDBSnapshot',
      'rds:DescribeAccountAttributes',
      'rds:DescribeDBClusterSnapshots',
      'rds:DescribeDBSnapshots',
    ]);
    expect(of('rds:CopyDBSnapshot')[0]?.Resource).toEqual([
      'arn:aws:rds:eu-central-1:111111111111:snapshot:ledgerhold-4-acme-*',
      'arn:aws:rds:eu-central-1:111111111111:cluster-snapshot:ledgerhold-4-acme-*',
      `arn:aws:rds:eu-west-1:222222222222:snapshot:second-acme-${'?'.repeat(14)}`,
      `arn:aws:rds:eu-west-1:222222222222:cluster-snapshot:second-acme-${'?'.repeat(14)}`,
    ]);
  });

  test('the IAM role that copies snapshots may use the source and off-site KMS keys only through RDS', () => {
    const ofKeys = own.filter(({ Action }) => [Action].flat().every((action) => action.startsWith('kms:')));
    expect(ofKeys).toHaveLength(3);
    for (const { Condition } of ofKeys) {
      expect(Condition).toMatchObject({
        StringLike: { 'kms:ViaService': ['rds.eu-central-1.amazonaws.*', 'rds.eu-west-1.amazonaws.*'] },
      });
    }
    expect(of('kms:CreateGrant')[0]?.Condition).toMatchObject({ Bool: { 'kms:GrantIsForAWSResource': 'true' } });
    expect(
      listActions(own.filter(({ Resource }) => /111111111111:key/.test(String(Resource)) && !Array.isArray(Resource))),
    ).toEqual(['kms:Decrypt', 'kms:DescribeKey', 'kms:GenerateDataKeyWithoutPlaintext', 'kms:ReEncryptFrom']);
  });

  test('the Lambda that copies snapshots is given the off-site account’s IAM role and KMS alias', () => {
    theirs.hasResourceProperties('AWS::KMS::Alias', { AliasName: 'alias/ledgerhold-acme_Second' });
    const [copier] = Object.values(ours.findResources('AWS::Lambda::Function')).filter(
      ({ Properties }) => Properties.Environment?.Variables.SECOND_ROLE !== undefined,
    );
    expect(flattenIntrinsics(copier?.['Properties'].Environment.Variables)).toMatchObject({
      SECOND_ROLE: KEEPER,
      SECOND_KEY: 'arn:aws:kms:eu-west-1:222222222222:alias/ledgerhold-acme_Second',
    });
  });
});

test('copies leave room in the quota for the backups of all stacks', () => {
  const config = Config.parse({ ...BASE_CONFIG, secondVault: { s3: S3 }, nodes: [NODE, ISOLATED_NODE] });
  expect(buildBackupProps(config)[0].reservedSnapshots).toEqual({ instance: 4, cluster: 0 });
});

test('a second vault gets no key for intermediate copies unasked', () => {
  expect(Object.keys(ours.findResources('AWS::KMS::Key')).filter((id) => id.includes('SecondVault'))).toEqual([]);
});
