import type { IRole } from 'aws-cdk-lib/aws-iam';
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager';
import type { MachineGrant } from '../operator/machines.ts';
import type { LedgerholdProps, NodeProps } from '../props.ts';
import { isChain, isPlainObject, isSecret } from './prop-values.ts';

function listSecrets(value: unknown): ISecret[] {
  if (isSecret(value)) return [value];
  return Array.isArray(value) || isPlainObject(value) ? Object.values(value).flatMap(listSecrets) : [];
}

/** One for each role that a node names as its `machine`. */
export function listMachineGrants({ nodes }: LedgerholdProps): MachineGrant[] {
  const ofMachines = nodes.filter((node): node is NodeProps => !isChain(node) && node.machine !== undefined);
  return [...Map.groupBy(ofMachines, ({ machine }) => machine as IRole)].map(([role, own]) => ({
    role,
    nodes: own.map(({ name }) => name),
    secrets: [...new Set(listSecrets(own))],
  }));
}
