import { defineError } from '#core/errors.ts';
import type { Finding } from '#core/verify/proof.ts';
import { UNKNOWN_SIGNER_REMEDY } from '../logs/trust.ts';
import { SIGNER_UNTRUSTED } from '../logs/verify-log.ts';

/** The set is damaged, or violates its ledger's rules. */
export const SetNotSound = defineError('SetNotSound', 'violation', (set: string, findings: readonly string[]) => [
  `backup ${set} must not be restored: ${findings.join('; ')}`,
  'Use another backup: `ledgerhold restore plan` skips backups like this one.',
]);

/** The only violation is that an unknown key has signed. */
export const SignerUnknown = defineError('SignerUnknown', 'unknown', (what: string, why: string) => [
  `${what} cannot be verified: ${why}`,
  UNKNOWN_SIGNER_REMEDY,
]);

/** Throws `SignerUnknown` if every violation is a signature by an unknown key. */
export function assertKnownSigner(signedItemLabel: string, findings: readonly Finding[]): void {
  const violations = findings.filter(({ level }) => level === 'violation');
  const [first] = violations;
  if (first !== undefined && violations.every(({ code }) => code === SIGNER_UNTRUSTED)) {
    throw new SignerUnknown(signedItemLabel, first.text);
  }
}

/** The set could not be verified, and the plan does not accept that. */
export const SetNotProven = defineError(
  'SetNotProven',
  'unknown',
  (
    set: string,
    findings: readonly string[],
    advice: string = 'Give the public key with --public-key',
    mayAccept: boolean = true,
  ) => [
    `backup ${set} cannot be verified: ${findings.join('; ')}`,
    mayAccept ? `${advice}, or make a plan that accepts it: restore plan --accept unproven.` : `${advice}.`,
  ],
);

/** The restored data differs from what was captured. */
export const RestoredDiffers = defineError(
  'RestoredDiffers',
  'violation',
  (what: string, why: string, cause?: Error) => [
    `the restored ${what} is not what was backed up: ${why}`,
    'Use another backup. The node’s databases have not changed.',
    cause && { cause },
  ],
);

/** Throws `SignerUnknown` or `SetNotSound` if the verification of a backup has found a violation. */
export function assertNoViolations(set: string, findings: readonly Finding[]): void {
  assertKnownSigner(`backup ${set}`, findings);

  const violations = findings.filter(({ level }) => level === 'violation').map(({ text }) => text);
  if (violations.length > 0) throw new SetNotSound(set, violations);
}
