import { CfnOutput, Fn, type IResolvable, Reference, Stack, Token, Tokenization } from 'aws-cdk-lib';
import { Construct, type IConstruct } from 'constructs';
import { acknowledge } from './acknowledge.ts';

/** Tells cdk-nag why policies under `construct` may use these wildcards, and no others. */
export function acknowledgeWildcards(construct: IConstruct, arns: readonly string[], reason: string): void {
  const stack = Stack.of(construct);
  for (const arn of arns.filter((each) => each.includes('*'))) {
    const resource = formatArnForCdkNag(stack.resolve(resolveCrossStackArn(stack, arn)));
    acknowledge(construct, `AwsSolutions-IAM5[Resource::${resource}]`, reason);
  }
}

/** Replaces references to other stacks with imports. CDK does the same later, before cdk-nag sees the ARN. */
function resolveCrossStackArn(stack: Stack, arn: string): string {
  const parts = Tokenization.reverseString(arn).mapTokens({
    mapToken: (token) => importIfCrossStackReference(stack, token),
  });
  return parts.join({ join: (left, right) => `${left ?? ''}${right ?? ''}` });
}

function importIfCrossStackReference(stack: Stack, token: IResolvable): unknown {
  if (!Reference.isReference(token) || Stack.of(token.target) === stack) return Token.asString(token);
  const strong = (stack.node.tryGetContext('@aws-cdk/core:defaultCrossStackReferences') ?? 'strong') === 'strong';
  // An older CDK has only strong references.
  return strong || !('getStackOutput' in Fn)
    ? Stack.of(token.target).exportValue(token)
    : referenceThroughStackOutput(token);
}

/** Creates the stack output that a weak cross-stack reference reads. CDK reuses the output instead of creating its own. */
function referenceThroughStackOutput(reference: Reference): string {
  const producer = Stack.of(reference.target);
  const scope = (producer.node.tryFindChild('Publish') as Construct | undefined) ?? new Construct(producer, 'Publish');
  const id = `Output${JSON.stringify(producer.resolve(reference))}`;
  const output =
    (scope.node.tryFindChild(id) as CfnOutput | undefined) ??
    new CfnOutput(scope, id, { value: Token.asString(reference) });
  return Fn.getStackOutput(producer.stackName, producer.resolve(output.logicalId) as string, producer.region);
}

type ResolvedArn =
  | string
  | { Ref: string }
  | { 'Fn::GetAtt': [id: string, attribute: string] }
  | { 'Fn::ImportValue': ResolvedArn }
  | { 'Fn::GetStackOutput': object }
  | { 'Fn::Join': [separator: string, ResolvedArn[]] };

/** Formats an ARN the way cdk-nag does in its findings, with deploy-time values in angle brackets. */
function formatArnForCdkNag(arn: ResolvedArn): string {
  if (typeof arn === 'string') return arn;
  if ('Ref' in arn) return `<${arn.Ref}>`;
  if ('Fn::ImportValue' in arn) return formatArnForCdkNag(arn['Fn::ImportValue']);
  if ('Fn::GetAtt' in arn) return `<${arn['Fn::GetAtt'].join('.')}>`;
  if (!('Fn::Join' in arn)) return JSON.stringify(arn);
  const [separator, parts] = arn['Fn::Join'];
  return parts.map(formatArnForCdkNag).join(separator);
}
