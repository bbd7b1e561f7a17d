import { type CheckFinding, catchErrorAsFinding, toWarnFinding } from '../../../core/checks/results.ts';
import type { AccountCheck, Check } from '../../checks/check.ts';

/** The context of a check before the first deployment. The config need not name a vault yet. */
export type DeployContext = Parameters<AccountCheck['run']>[0] & {
  /** The only node to check, if one was named. */
  readonly node?: string | undefined;
};

/** A check before the first deployment. It changes nothing. */
export type DeployCheck = Pick<Check, 'id' | 'title'> & {
  run(ctx: DeployContext): Promise<readonly CheckFinding[]>;
};

/** AWS's names for a missing permission. Our error messages include them. */
const ACCESS_DENIED_PATTERN = /AccessDenied|Forbidden|UnauthorizedOperation|HTTP 403/;

/** Like `catchErrorAsFinding`, but a call that AWS denies becomes a "not checked" warning instead of a failure. */
export async function catchAccessDeniedAsWarning(
  runCheck: () => Promise<readonly CheckFinding[]>,
): Promise<readonly CheckFinding[]> {
  const findings = await catchErrorAsFinding(runCheck);
  return findings.map((finding) =>
    finding.level !== 'ok' && finding.isSkipped !== true && ACCESS_DENIED_PATTERN.test(finding.text)
      ? toWarnFinding(
          `not checked: ${finding.text}`,
          'Run this again with credentials that may read everything in the account.',
        )
      : finding,
  );
}
