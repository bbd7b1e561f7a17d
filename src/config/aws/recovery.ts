import type { AnyNode } from '../nodes.ts';
import { isSetNode } from '../order.ts';
import { findSecretReferences } from '../secrets.ts';

/** Whether the recovery workflow can restore a node: it has databases, and all are in RDS. */
export function isRecoveredByWorkflow(node: AnyNode): boolean {
  const components = isSetNode(node) ? Object.values(node.components) : [];
  return components.length > 0 && components.every(({ rds, rdsCluster }) => (rds ?? rdsCluster) !== undefined);
}

/**
 * The ARNs of the secrets with which a recovery logs in to a node's databases, and sets their passwords. A node without
 * databases is recovered through its API, with the logins of its backups.
 */
export function listRecoverySecretArns(node: AnyNode): string[] {
  const components = isSetNode(node) ? Object.values(node.components) : [];
  if (components.length === 0)
    return [...findSecretReferences(node)].flatMap(({ secret }) => secret.secretsManager ?? []).filter(isArn);

  return components.flatMap(({ masterSecret, positions, postgres }) => {
    const logins = [positions?.url, positions?.password, postgres?.url, postgres?.password, postgres?.superuser];
    const arns = logins.map((each) => (typeof each === 'object' ? each.secretsManager : undefined));
    return [masterSecret, ...arns].filter((each) => each !== undefined).filter(isArn);
  });
}

const isArn = (name: string): boolean => name.startsWith('arn:');
