import { type CheckFinding, type CheckResult, formatCause, getCopyDamageCause, getDamageCause } from './results.ts';

/**
 * Gives one cause to all findings about a backup that is damaged in both vaults. Each of them says so, because only one
 * is shown, and the other vault then cannot repair the backup.
 */
export function joinDamageOfBothVaults(results: readonly CheckResult[]): CheckResult[] {
  const causes = results.flatMap(({ findings }) => findings.flatMap(({ cause }) => cause ?? []));
  const known = new Set(causes.map(formatCause));

  const join = (found: CheckFinding): CheckFinding => {
    const { cause } = found;
    if (cause?.source === undefined) return found;

    const inFirst = getDamageCause(cause.source);
    const inSecond = getCopyDamageCause(cause.source);
    const isDamage = cause.error === inFirst.error || cause.error === inSecond.error;
    const isInBoth = known.has(formatCause(inFirst)) && known.has(formatCause(inSecond));
    if (!isDamage || !isInBoth) return found;

    const otherVault = cause.error === inFirst.error ? 'second' : 'first';
    return { ...found, text: `${found.text}. The copy in the ${otherVault} vault is damaged too`, cause: inFirst };
  };
  return results.map((result) => ({ ...result, findings: result.findings.map(join) }));
}
