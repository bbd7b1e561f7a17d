import { Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import { buildViaServicePattern } from '#core/aws/partitions.ts';
import type { ProbedDatabase } from '#core/aws/probe.ts';
import {
  addRolePermission,
  allowReadingSecrets,
  formatAnyKeyArn,
  formatArn,
  isDefinedInApp,
  listRdsArns,
} from '../permissions/grants.ts';

/** Lets a probe, or the dump task of an archive, find these databases and log in to them. */
export function allowRdsLogins(role: Role, databases: readonly ProbedDatabase[]): void {
  if (databases.length === 0) return;
  allowIamLogin(
    role,
    databases.flatMap(({ login, rdsIam }) => (rdsIam ? [login] : [])),
  );
  const logins = databases.flatMap(({ login, passwordSecret }) => [login, passwordSecret ?? []].flat());
  const secrets = [...new Set(logins.filter((each) => !each.startsWith('postgres')))];
  const imported = secrets.filter((each) => !isDefinedInApp(each));
  allowReadingSecrets(role, secrets, 'It logs in to the node’s databases.');
  addRolePermission(role, {
    because: 'Secrets Manager decrypts a secret with the permissions of the caller. An ARN does not name its key.',
    actions: ['kms:Decrypt'],
    resources: imported.length === 0 ? [] : [formatAnyKeyArn(role)],
    conditions: {
      StringLike: {
        'kms:ViaService': buildViaServicePattern('secretsmanager', Stack.of(role).region),
        'kms:EncryptionContext:SecretARN': imported,
      },
    },
  });
  addRolePermission(role, {
    because: 'It looks up a database’s endpoint and tags. Restored and replaced databases are named at run time.',
    actions: ['rds:DescribeDBInstances', 'rds:DescribeDBClusters'],
    resources: listRdsArns(role, ['db', 'cluster'], '*'),
  });
}

/** Allows RDS's IAM login as the users of these `postgres://` addresses. */
export function allowIamLogin(role: Role, urls: readonly string[]): void {
  addRolePermission(role, {
    because: 'It logs in with IAM as this database user. A restored database has a new resource id.',
    actions: ['rds-db:connect'],
    resources: listIamLoginArns(role, urls),
  });
}

export function listIamLoginArns(scope: Construct, urls: readonly string[]): string[] {
  // `URL` refuses an address with a token of CDK.
  const users = new Set(urls.map((url) => decodeURIComponent(/\/\/([^:@]*)/.exec(url)?.[1] ?? '')));
  return [...users].map((user) => formatArn(scope, 'rds-db', `dbuser:*/${user}`));
}
