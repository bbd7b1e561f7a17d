import { AccountPrincipal, PolicyStatement, type Role } from 'aws-cdk-lib/aws-iam';
import { getReadBackRoleName, getReportRoleName } from '#core/aws/deployed-names.ts';
import { formatRoleArn } from '../permissions/roles.ts';
import type { OwnVault } from '../storage/own-vault.ts';
import type { SecondPlace } from '../storage/second-vault-location.ts';
import { DOCUMENTS } from '../storage/vault-documents.ts';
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

/** What a role of the first account may do in the second vault. */
interface Admission {
  /** The prefix of each `Sid`. */
  readonly name: string;
  readonly roleName: string;
  readonly objects: { readonly sid: string; readonly actions: string[]; readonly keys: readonly string[] };
  /** Its actions on the bucket itself. */
  readonly lists: string[];
  readonly keyUse: { readonly sid: string; readonly actions: string[] };
}

/** The second account's half of a permission. The role is named in a condition, so it need not exist yet. */
export function admitRole(
  { bucket, key, prefix }: OwnVault,
  from: SnapshotOrigin,
  { name, roleName, objects, lists, keyUse }: Admission,
): void {
  const roleArn = formatRoleArn(bucket, from.account, roleName, from.rolePath);
  const allow = (sid: string, actions: string[], resources: string[]) =>
    new PolicyStatement({
      sid: `${name}${sid}`,
      principals: [new AccountPrincipal(from.account)],
      conditions: { ArnEquals: { 'aws:PrincipalArn': roleArn } },
      actions,
      resources,
    });
  const objectArns = objects.keys.map((pattern) => bucket.arnForObjects(`${prefix}${pattern}`));
  bucket.addToResourcePolicy(allow(objects.sid, objects.actions, objectArns));
  bucket.addToResourcePolicy(allow('Lists', lists, [bucket.bucketArn]));
  key.addToResourcePolicy(allow(keyUse.sid, keyUse.actions, ['*']));
}
