import type { Evidence } from '#core/evidence/record.ts';
import { describeOverdue } from '#core/read-back/figures.ts';
import { buildRow, type Row } from '#core/reports/report.ts';
import { readCoverage } from '../read-back/coverage.ts';
import { findPolicyNode, type ReportedNode, type ReportFacts } from './backups.ts';

/** A row for the read-back of a node in each vault. While a read is overdue, the backups' integrity is unknown. */
export async function listReadRows(facts: ReportFacts, backups: ReportedNode, evidence: Evidence): Promise<Row[]> {
  const { vault, trust, policy } = facts;
  const { node, manifests } = backups;
  const { register, vaults, figures } = await readCoverage({
    vault,
    trust,
    node,
    evidence,
    now: new Date(facts.now),
    hasSecondVault: policy?.hasSecondVault,
    isReadBackOff: policy?.isReadBackOff,
    isNodeEnabled: policy && findPolicyNode(facts, backups)?.enabled === true,
  });

  return figures.map(({ vault: role, text, isOff: _, ...numbers }) => {
    const late = vaults.filter((reads) => reads.role === role && reads.overdue.length > 0);
    const ifOnTime = numbers.oldestReadSeconds === undefined ? 'not-applicable' : 'met';

    return buildRow(`reads of ${node}${role === 'first' ? '' : ' in the second vault'}`, {
      result: late.length > 0 ? 'unknown' : ifOnTime,
      basis: register === null ? 'recorded' : 'verified',
      text: `Read-back: ${text}.`,
      details:
        register === null ? [] : late.map((reads) => `READ_BACK_OVERDUE: ${describeOverdue(node, register, reads)}`),
      figures: Object.fromEntries(Object.entries(numbers).map(([name, value = 0]) => [name, value])),
      evidence: [manifests.at(-1)],
    });
  });
}
