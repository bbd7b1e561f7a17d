import type { Role } from 'aws-cdk-lib/aws-iam';
import { addRolePermission, formatArn } from './grants.ts';

/** Allows RDS's IAM login as the users of these `postgres://` addresses. */
export function allowIamLogin(role: Role, urls: readonly string[]): void {
  // `URL` refuses an address with a token of CDK.
  const users = new Set(urls.map((url) => decodeURIComponent(/\/\/([^:@]*)/.exec(url)?.[1] ?? '')));
  addRolePermission(role, {
    because: 'It logs in with IAM as this database user. A restored database has a new resource id.',
    actions: ['rds-db:connect'],
    resources: [...users].map((user) => formatArn(role, 'rds-db', `dbuser:*/${user}`)),
  });
}
