import { Stack } from 'aws-cdk-lib';
import { Role } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import { buildViaServicePattern } from '#core/aws/partitions.ts';
import { addRolePermission, getRecordedGrants } from './grants.ts';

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

    // Secrets Manager calls KMS in the secret's Region, which is also that of its key.
    for (const region of new Set(keyArns.map((arn) => findKeyRegion(role, arn))))
      addRolePermission(role, {
        because: 'Secrets Manager decrypts a secret with the rights of the caller.',
        actions: ['kms:Decrypt'],
        resources: keyArns.filter((arn) => findKeyRegion(role, arn) === region),
        conditions: { StringLike: { 'kms:ViaService': buildViaServicePattern('secretsmanager', region) } },
      });
  }
}

/** The stack's own Region if the ARN is a token. */
const findKeyRegion = (role: Role, arn: string): string =>
  /^arn:[\w-]+:kms:([\w-]+):/.exec(arn)?.[1] ?? Stack.of(role).region;
