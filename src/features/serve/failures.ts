import { type ErrorKind, LedgerholdError } from '#core/errors.ts';
import { READ_BACK_FAULTS } from '#core/members/delivery.ts';
import type { MemberFault } from '#core/members/members.ts';

export const FAILURE_STEPS = [
  'schedule',
  'retention',
  'delivery',
  'member-check',
  'read-back',
  'cleanup',
  'notification',
  'restore-test',
  'audit',
] as const;

/** A failure of `serve` that is not part of a slot's result. */
export interface ServeFailure {
  readonly step: (typeof FAILURE_STEPS)[number];
  /** The node or member, if it concerns only one. */
  readonly subject?: string;
  readonly error: unknown;
}

export type FailureRecorder = (failure: ServeFailure) => void;

/** A member's recorded fault as an error, so that `serve --once` exits like `deliver`. */
export class MemberFaultError extends LedgerholdError {
  override readonly name: string;
  readonly kind: ErrorKind;
  constructor({ name, message, remedy }: MemberFault, isSuspended: boolean) {
    super(message, remedy);
    this.name = name;
    this.kind = READ_BACK_FAULTS.includes(name) ? 'violation' : isSuspended ? 'refused' : 'external';
  }
}
