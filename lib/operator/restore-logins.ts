import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager';
import { listRecoverySecretArns } from '#config/aws/recovery.ts';
import type { AnyNode } from '#config/nodes.ts';
import { isSetNode } from '#config/order.ts';
import type { GrantContext } from './grants.ts';

/**
 * What a person needs to log in to the databases or the API of all nodes, including those that the recovery workflow
 * does not restore. `ofRds` are granted in any case. The other `secrets` of the app only supply their keys.
 */
export function listRestoreLogins(
  nodes: readonly AnyNode[],
  restoreTokens: <T>(value: T) => T,
  ofRds: ReadonlySet<ISecret>,
  secrets: ReadonlySet<ISecret>,
): Pick<GrantContext, 'logins' | 'secretArns' | 'iamLoginUrls'> {
  const arns = new Set(restoreTokens(nodes.flatMap(listRecoverySecretArns)));
  const needed = [...secrets].filter(({ secretFullArn }) => arns.has(secretFullArn ?? ''));
  const logins = new Set([...ofRds, ...needed]);

  const known = new Set([...logins].map(({ secretFullArn }) => secretFullArn));
  const secretArns = [...arns].filter((arn) => !known.has(arn));

  const components = nodes.filter(isSetNode).flatMap((node) => Object.values(node.components));
  const iamLoginUrls = components.flatMap(({ postgres }) =>
    postgres?.password?.rdsIam === true && typeof postgres.url === 'string' ? [postgres.url] : [],
  );

  return { logins, secretArns, iamLoginUrls: restoreTokens(iamLoginUrls) };
}
