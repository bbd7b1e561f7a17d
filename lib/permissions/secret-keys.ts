import { Role } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import { addRolePermission, buildViaServiceCondition, getRecordedGrants } from './grants.ts';

/** Lets each role of `parts` that reads `secretArn`, or any secret, use these keys through Secrets Manager. */
export function allowDecryptingSecrets(
  parts: readonly Construct[],
  keyArns: readonly string[],
  secretArn?: string,
): void {
  if (keyArns.length === 0) return;

  const roles = new Set(parts.flatMap((part) => part.node.findAll()).filter((each) => each instanceof Role));
  for (const role of roles) {
    const reads = getRecordedGrants(role).some(
      ({ actions, resources }) =>
        actions.includes('secretsmanager:GetSecretValue') && (secretArn === undefined || resources.includes(secretArn)),
    );
    if (!reads) continue;
    addRolePermission(role, {
      because: 'Secrets Manager decrypts a secret with the rights of the caller.',
      actions: ['kms:Decrypt'],
      resources: keyArns,
      conditions: buildViaServiceCondition(role, 'secretsmanager'),
    });
  }
}
