import { Annotations, CfnOutput, Stack, Tags, Token } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import type { Config } from '../src/config/schema.ts';

/** Where a config says that it is deployed, and with which tags. */
export type AwsPlace = Pick<NonNullable<Config['aws']>, 'account' | 'region' | 'tags'>;

/** The config's part of that. Undefined without `aws`. */
export const awsPlaceOf = ({ aws }: Pick<Config, 'aws'>): AwsPlace | undefined =>
  aws && { account: aws.account, region: aws.region, ...(aws.tags && { tags: aws.tags }) };

/** Below that of `Tags.of(…).add`, so that the tags of an app win. */
const TAG_PRIORITY = 90;

/** Adds the config's tags, and warns if the stack is in another account or Region. */
export function holdTo(construct: Construct, place: AwsPlace | undefined): void {
  if (place === undefined) return;
  for (const [key, value] of Object.entries(place.tags ?? {})) {
    Tags.of(construct).add(key, value, { priority: TAG_PRIORITY });
  }
  const stack = Stack.of(construct);
  for (const name of ['account', 'region'] as const) {
    if (Token.isUnresolved(stack[name]) || stack[name] === place[name]) continue;
    const text = `the stack is in ${name} ${stack[name]}, and \`aws.${name}\` of the config says ${place[name]}: correct one of them`;
    Annotations.of(construct).addWarningV2(`ledgerhold:other-${name}`, text);
  }
}

/** An output of the construct's stack. Its name has no digest, except where several constructs of a stack have one. */
export function tellStack(construct: Construct, name: string, value: string): void {
  const stack = Stack.of(construct);
  new CfnOutput(stack.node.tryFindChild(name) === undefined ? stack : construct, name, { value });
}
