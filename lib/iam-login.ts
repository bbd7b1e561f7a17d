import type { Role } from 'aws-cdk-lib/aws-iam';
import { splitPostgresHosts } from '../src/core/normalize-url.ts';
import { addRolePermission, formatArn } from './grants.ts';

/** Allows RDS's IAM login as the users of these `postgres://` addresses. */
export function allowIamLogin(role: Role, urls: readonly string[]): void {
  const users = new Set(urls.map((url) => decodeURIComponent(new URL(splitPostgresHosts(url).first).username)));
  addRolePermission(role, {
    because: 'It logs in with IAM as this database user. A restored database has a new resource id.',
    actions: ['rds-db:connect'],
    resources: [...users].map((user) => formatArn(role, 'rds-db', `dbuser:*/${user}`)),
  });
}
