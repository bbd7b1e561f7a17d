import { adviseOnDenial, findDenial } from '#core/aws/denial.ts';
import { type CheckFinding, catchErrorAsFinding, toWarnFinding } from '#core/checks/results.ts';
import type { AccountCheck, Check } from '../../checks/check.ts';

/** The context of a check before the first deployment. The config need not name a vault yet. */
export type DeployContext = Parameters<AccountCheck['run']>[0] & {
  /** The only node to check, if one was named. */
  readonly node?: string | undefined;
  /** The config file as it was written. Undefined for a stack's config, whose props have defaults. */
  readonly document?: unknown;
};

/** A check before the first deployment. It changes nothing. */
export type DeployCheck = Pick<Check, 'id' | 'title'> & {
  run(ctx: DeployContext): Promise<readonly CheckFinding[]>;
};

/** Like `catchErrorAsFinding`, but a call that AWS denies becomes a "not checked" warning instead of a failure. */
export async function catchAccessDeniedAsWarning(
  runCheck: () => Promise<readonly CheckFinding[]>,
): Promise<readonly CheckFinding[]> {
  const remedy = 'Run this again with credentials that may read everything in the account.';

  return (await catchErrorAsFinding(runCheck)).map((finding) => {
    const denial = findDenial(finding.thrown);
    if (denial === undefined) return finding;

    return toWarnFinding('ACCESS_DENIED', `not checked: ${finding.text}`, adviseOnDenial(denial, remedy));
  });
}
