import { join } from 'node:path';
import { type App, AssetStaging } from 'aws-cdk-lib';
import type { IConstruct } from 'constructs';
import { type AnyStep, toCamelCase } from '#core/step.ts';
import { createLocalWorkflowRuntime } from '#features/backup/runtime/runtime.ts';
import type { StepLambda } from '#lib/steps/step-lambda.ts';
import type { Properties, Resource } from './resources.ts';

export interface DeployedFunction extends Resource {
  readonly step: AnyStep;
  readonly construct: StepLambda<AnyStep>;
}

/** Also recognizes the class of another release. */
const isStepLambda = (construct: IConstruct): construct is StepLambda<AnyStep> =>
  'step' in construct && 'lambda' in construct && 'task' in construct;

export function listFunctions(app: App, resources: readonly Resource[]): DeployedFunction[] {
  const constructs = app.node.findAll().filter((each) => isStepLambda(each));
  return resources
    .filter(({ type }) => type === 'AWS::Lambda::Function')
    .map((resource) => {
      const construct = constructs.find(({ node }) => `${node.path}/Function/Resource` === resource.path);
      if (construct === undefined) throw new Error(`${resource.path} is not a step`);
      return { ...resource, step: construct.step, construct };
    });
}

/** The function's bundle, as it would be uploaded. */
export function findBundle({ construct }: DeployedFunction): string {
  const code = construct.node.findAll().find((each) => each instanceof AssetStaging);
  return join(code?.absoluteStagedPath ?? '', 'index.mjs');
}

/** Loads a deployed state machine, whose tasks go to `invoke` and whose waits take no time. */
export function loadStateMachine(
  machine: Resource | undefined,
  functions: readonly DeployedFunction[],
  invoke: (target: DeployedFunction, input: unknown) => Promise<Properties>,
): ReturnType<typeof createLocalWorkflowRuntime> {
  let text: string = machine?.properties['DefinitionString'];
  const steps = functions
    .filter((each) => text.includes(`"${each.arn}"`))
    .map((each) => {
      text = text.replaceAll(`"${each.arn}"`, `"\${${toCamelCase(each.step.name)}}"`);
      const run = async (input: unknown) => skipWait(await invoke(each, input));
      return [toCamelCase(each.step.name), { contract: each.step, run }];
    });
  return createLocalWorkflowRuntime({ definition: JSON.parse(text), steps: Object.fromEntries(steps) });
}

const skipWait = (output: Properties) => ('waitSeconds' in output ? { ...output, waitSeconds: 0 } : output);
