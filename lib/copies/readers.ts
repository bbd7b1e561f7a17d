import { AccountPrincipal, PolicyStatement, type Role } from 'aws-cdk-lib/aws-iam';
import type { Key } from 'aws-cdk-lib/aws-kms';
import type { Bucket } from 'aws-cdk-lib/aws-s3';
import { getReadBackRoleName, getReportRoleName } from '../../src/core/deployed-names.ts';
import { formatRoleArn } from '../roles.ts';
import type { SecondPlace } from '../second-vault-location.ts';
import { DOCUMENTS } from '../vault-documents.ts';
import { allowSecondVaultAccess } from './copy-vault.ts';
import type { SnapshotOrigin } from './snapshot-keeper.ts';

/** A role of the first account that only reads the second vault. */
interface Reader {
  /** The prefix of the `Sid` of its policy statements. */
  readonly name: string;
  readonly getRoleName: (network: string, region?: string) => string;
  readonly patterns: readonly string[];
  readonly because: string;
}

export const REPORT_READER: Reader = {
  name: 'Report',
  getRoleName: getReportRoleName,
  patterns: DOCUMENTS,
  because: 'It verifies the documents of the copies. It cannot read dumps, identities or chain files.',
};

export const READ_BACK_READER: Reader = {
  name: 'ReadBack',
  getRoleName: getReadBackRoleName,
  patterns: ['format.json', 'sets/*', 'chain/*'],
  because: 'It compares the copies with their digests. It cannot decrypt dumps or identities.',
};

/** The first account's half of the permission to read the second vault. */
export function allowReadingSecondVault(role: Role, location: SecondPlace, { because, patterns }: Reader): void {
  allowSecondVaultAccess(role, location, 'read', { because, actions: ['s3:GetObject'], keys: patterns });
}

/** The second account's half. The role is named in a condition, so it need not exist yet. */
export function admitReader(
  { bucket, key }: { readonly bucket: Bucket; readonly key: Key },
  from: Omit<SnapshotOrigin, 'region'>,
  prefix: string,
  reader: Reader,
): void {
  const role = reader.getRoleName(from.network, from.namedRegion);
  const roleArn = formatRoleArn(bucket, from.account, role, from.rolePath);
  const allow = (sid: string, action: string, resources: string[]) =>
    new PolicyStatement({
      sid: `${reader.name}${sid}`,
      principals: [new AccountPrincipal(from.account)],
      conditions: { ArnEquals: { 'aws:PrincipalArn': roleArn } },
      actions: [action],
      resources,
    });
  const documents = reader.patterns.map((pattern) => bucket.arnForObjects(`${prefix}${pattern}`));
  bucket.addToResourcePolicy(allow('ReadsDocuments', 's3:GetObject', documents));
  bucket.addToResourcePolicy(allow('Lists', 's3:ListBucket', [bucket.bucketArn]));
  key.addToResourcePolicy(allow('Decrypts', 'kms:Decrypt', ['*']));
}
