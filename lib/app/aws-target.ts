import { Annotations, CfnOutput, Stack, Tags, Token } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import type { Config } from '#config/schema.ts';
import { setFunctionVpc } from '../network/function-vpc.ts';
import { applyRolePath } from '../permissions/roles.ts';

/** The account, Region, tags, role path and VPC that a config specifies for its deployment. */
export type AwsTarget = Pick<NonNullable<Config['aws']>, 'account' | 'region' | 'tags' | 'rolePath' | 'vpc'>;

/** Returns undefined if the config has no `aws` section. */
export const getAwsTarget = ({ aws }: Pick<Config, 'aws'>): AwsTarget | undefined =>
  aws && {
    account: aws.account,
    region: aws.region,
    ...(aws.tags && { tags: aws.tags }),
    ...(aws.rolePath && { rolePath: aws.rolePath }),
    ...(aws.vpc && { vpc: aws.vpc }),
  };

/** Lower than the default priority of `Tags.of(…).add`, so that an app's own tags win. */
const TAG_PRIORITY = 90;

/**
 * Adds the config's tags, role path and VPC, and warns if the stack is in another account or Region. Call it before the
 * construct has functions.
 */
export function applyAwsTarget(construct: Construct, target: AwsTarget | undefined): void {
  if (target === undefined) return;
  applyRolePath(construct, target.rolePath);
  setFunctionVpc(construct, target.vpc);
  for (const [key, value] of Object.entries(target.tags ?? {})) {
    Tags.of(construct).add(key, value, { priority: TAG_PRIORITY });
  }
  const stack = Stack.of(construct);
  for (const name of ['account', 'region'] as const) {
    if (Token.isUnresolved(stack[name]) || stack[name] === target[name]) continue;
    const text = `the stack is in ${name} ${stack[name]}, and \`aws.${name}\` of the config says ${target[name]}: correct one of them`;
    Annotations.of(construct).addWarningV2(`ledgerhold:other-${name}`, text);
  }
}

/** Adds an output to the construct's stack. Its id has no hash suffix, unless the stack already has that name. */
export function addStackOutput(construct: Construct, name: string, value: string): void {
  const stack = Stack.of(construct);
  new CfnOutput(stack.node.tryFindChild(name) === undefined ? stack : construct, name, { value });
}
