import type { AnyNode } from '../nodes.ts';
import { isSetNode } from '../order.ts';

/** Whether the recovery workflow can restore a node: it has databases, and all are in RDS. */
export function isRecoveredByWorkflow(node: AnyNode): boolean {
  const components = isSetNode(node) ? Object.values(node.components) : [];
  return components.length > 0 && components.every(({ rds, rdsCluster }) => (rds ?? rdsCluster) !== undefined);
}

/** The ARNs of the secrets with which a recovery logs in to a node's databases, and sets their passwords. */
export function listRecoverySecretArns(node: AnyNode): string[] {
  const components = isSetNode(node) ? Object.values(node.components) : [];
  return components.flatMap(({ masterSecret, positions, postgres }) => {
    const logins = [positions?.url, positions?.password, postgres?.url, postgres?.password, postgres?.superuser];
    const arns = logins.map((each) => (typeof each === 'object' ? each.secretsManager : undefined));
    return [masterSecret, ...arns].filter((each) => each !== undefined).filter(isArn);
  });
}

const isArn = (name: string): boolean => name.startsWith('arn:');
