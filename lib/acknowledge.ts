import * as cdk from 'aws-cdk-lib';
import type { IConstruct } from 'constructs';

interface Acknowledgments {
  readonly Validations?: { of(scope: IConstruct): { acknowledge?(rule: { id: string; reason: string }): void } };
}

/** Tells cdk-nag why `construct` may break a rule. Does nothing in a CDK that is too old for cdk-nag 3. */
export function acknowledge(construct: IConstruct, id: string, reason: string): void {
  (cdk as Acknowledgments).Validations?.of(construct).acknowledge?.({ id, reason });
}
