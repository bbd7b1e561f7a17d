import { Stack } from 'aws-cdk-lib';
import type { CfnStateMachine, StateMachine } from 'aws-cdk-lib/aws-stepfunctions';
import { type AllowedMachine, parseAllowedMachine } from '#core/aws/allowed-asl.ts';
import { type AnyStep, toCamelCase } from '#core/step.ts';
import type { StepLambda } from './step-lambda.ts';

/**
 * A state machine's definition as JSON for any runtime: instead of a Lambda's ARN it has the name of the step, such as
 * `${sealManifest}`. Throws `DefinitionRefused` if the two runtimes would not run it alike.
 */
export function extractDefinitionWithStepNames(stateMachine: StateMachine, steps: Steps): AllowedMachine {
  const { definitionString } = stateMachine.node.defaultChild as CfnStateMachine;
  const { 'Fn::Join': join } = Stack.of(stateMachine).resolve(definitionString) as Joined;
  const names = mapStepNamesByLogicalId(steps);
  const text = join[1].map((part) => (typeof part === 'string' ? part : `\${${names.get(part['Fn::GetAtt'][0])}}`));
  return parseAllowedMachine(JSON.parse(text.join('')));
}

type Steps = readonly Pick<StepLambda<AnyStep>, 'lambda' | 'step'>[];

interface Joined {
  readonly 'Fn::Join': readonly [string, readonly (string | { readonly 'Fn::GetAtt': readonly [string, 'Arn'] })[]];
}

/** Step names by the logical id of their function. */
function mapStepNamesByLogicalId(steps: Steps): ReadonlyMap<string, string> {
  const getLogicalId = ({ lambda }: Steps[number]) => Stack.of(lambda).resolve(lambda.functionArn)['Fn::GetAtt'][0];
  return new Map(steps.map((each) => [getLogicalId(each), toCamelCase(each.step.name)]));
}
