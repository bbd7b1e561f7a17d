import { Annotations, Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';

const adoptingStacks = new WeakSet<Stack>();

/** Turns the refusals in the stack of `scope` into warnings, because nothing may block a recovery. */
export function markVaultAdopted(scope: Construct): void {
  adoptingStacks.add(Stack.of(scope));
}

/**
 * Makes `cdk` refuse to synthesize or deploy the stack of `scope`, if `findProblem` returns a text once the app is
 * complete. Unlike an exception, this lets `cdk` print all problems at once.
 */
export function refuseAtSynthesis(scope: Construct, id: string, findProblem: () => string | undefined): void {
  const validate = (): string[] => {
    const text = findProblem();
    if (text !== undefined) addRefusal(scope, id, text);
    return [];
  };
  scope.node.addValidation({ validate });
}

/** The same, for a validation or an aspect. Before those run, the stack may not be marked yet. */
export function addRefusal(scope: Construct, id: string, text: string): void {
  if (adoptingStacks.has(Stack.of(scope))) Annotations.of(scope).addWarningV2(id, text);
  else Annotations.of(scope).addError(`${text} [${id}]`);
}
