import type { Finding } from '../../../core/proof.ts';
import type { VerifiedSet } from '../../../vault/verify/verified-set.ts';
import { refuseUnknownSigner, SetNotProven, SetNotSound } from './errors.ts';
import type { Meaning } from './reading.ts';

/** Throws `SetNotSound` if a set has expired or has violations. Findings of the level `unknown` pass. */
export function refuseUnsound(set: VerifiedSet): void {
  const { report } = set;
  if (report.expired) throw new SetNotSound(report.set, ['retention has removed what it held']);
  refuseUnknownSigner(`set ${report.set}`, report.findings);
  const violations = findingTexts(set, 'violation');
  if (violations.length > 0) throw new SetNotSound(report.set, violations);
}

/** The protocol of a valid set. Throws `SetNotSound`, or `SetNotProven` if it is unverified and that is not accepted. */
export function meaningOf(set: VerifiedSet, doubtAccepted: boolean): Meaning {
  refuseUnsound(set);
  const { protocol } = set.proof;
  if (protocol !== undefined && (set.report.status === 'proven' || doubtAccepted)) return protocol;
  throw new SetNotProven(set.report.set, findingTexts(set, 'unknown'));
}

export const findingTexts = ({ report }: VerifiedSet, level: Finding['level']): string[] =>
  report.findings.filter((finding) => finding.level === level).map(({ text }) => text);
