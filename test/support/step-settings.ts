import type { IConstruct } from 'constructs';
import { StepLambda } from '#lib/steps/step-lambda.ts';

/** The settings that are bundled with the first function of that step below `scope`. */
export function readStepSettings(scope: IConstruct, stepName: string): unknown {
  const found = scope.node.findAll().find((each) => each instanceof StepLambda && each.step.name === stepName);
  if (!(found instanceof StepLambda)) throw new Error(`there is no function for ${stepName}`);
  return JSON.parse(JSON.stringify(found.settings));
}
