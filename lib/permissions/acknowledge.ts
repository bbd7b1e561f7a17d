import * as cdk from 'aws-cdk-lib';
import type { IConstruct } from 'constructs';

/** The part of aws-cdk-lib that its older versions lack. */
interface NewerCdk {
  readonly Validations?: {
    readonly ACKNOWLEDGED_RULES_METADATA_KEY: string;
    of(scope: IConstruct): { acknowledge?(rule: { id: string; reason: string }): void };
  };
}

/** Tells cdk-nag why `construct` may break a rule. Does nothing in a CDK that is too old for cdk-nag 3. */
export function acknowledge(construct: IConstruct, id: string, reason: string): void {
  const { Validations } = cdk as NewerCdk;
  if (Validations === undefined) return;
  // The CDK records a stack trace with each, which takes up to a fifth of a synthesis.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 2;
  try {
    Validations.of(construct).acknowledge?.({ id, reason });
  } catch (error) {
    // Some versions refuse an id with an ARN. This is the record that cdk-nag reads.
    if (!(error instanceof Error && error.message.startsWith('Invalid validation rule ID'))) throw error;
    construct.node.addMetadata(Validations.ACKNOWLEDGED_RULES_METADATA_KEY, { [id]: reason });
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}
