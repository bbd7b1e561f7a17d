import { Annotations, Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { appendRefusalNote, type RefusalPolicy } from '#config/aws/recovery-mark.ts';

const policies = new WeakMap<Stack, RefusalPolicy>();

/** Sets whether the refusals in the stack of `scope` are errors. A recovery of any network in that stack has priority. */
export function setRefusalPolicy(scope: Construct, policy: RefusalPolicy | undefined): void {
  const stack = Stack.of(scope);
  if (policy?.note !== undefined && policies.get(stack)?.refuses !== false) policies.set(stack, policy);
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

/** The same, for a validation or an aspect. Before those run, the stack may not have its policy yet. */
export function addRefusal(scope: Construct, id: string, text: string): void {
  const policy = policies.get(Stack.of(scope)) ?? { refuses: true };
  const message = appendRefusalNote(text, policy);

  if (policy.refuses) Annotations.of(scope).addError(`${message} [${id}]`);
  else Annotations.of(scope).addWarningV2(id, message);
}
