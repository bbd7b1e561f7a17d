import { formatSetId } from '../../core/names.ts';
import type { Finding } from '../../core/proof.ts';
import { buildRow, type Row } from '../../core/report/report.ts';
import { readHoldStatements, type StoredStatement } from '../sets/hold-statements.ts';
import { listUserHolds } from '../sets/user-holds.ts';
import { readOrAddFinding } from '../verify-log.ts';
import { listStoredSets, type ReportedNode, type ReportFacts } from './backups.ts';

/** A row for each backup that is on hold now, or was held or released since the period began. */
export async function listHoldRows(facts: ReportFacts): Promise<Row[]> {
  const rows: Row[] = [];
  for (const node of facts.nodes.filter(({ isChain }) => !isChain)) {
    const findings: Finding[] = [];
    const read = () => readHoldStatements(facts.vault, node.node, facts.trust);
    const statements = await readOrAddFinding(findings, node.node, read);
    const details = findings.map(({ text }) => text);
    if (statements !== undefined) rows.push(...listRowsOfNode(facts, node, statements));
    else rows.push(buildRow(node.node, { result: 'unknown', text: 'A hold cannot be read.', details }));
  }
  return rows;
}

function listRowsOfNode(facts: ReportFacts, node: ReportedNode, statements: readonly StoredStatement[]): Row[] {
  const { period, now, formatTime } = facts;
  const sets = statements.length === 0 ? [] : listStoredSets(facts, node);
  const describe = ({ act, at, by, reason, until, isTrusted }: StoredStatement) => {
    const what = act === 'release' ? 'released' : `held${until === undefined ? '' : ` until ${formatTime(until)}`}`;
    return `${formatTime(at)}: ${what} by ${by}${isTrusted ? '' : ', without a trusted signature'}: ${reason}`;
  };
  return [...Map.groupBy(statements, ({ slot }) => slot)].flatMap(([slot, own]) => {
    const backup = sets.find((each) => each.slot === slot);
    const seq = backup?.seq ?? own[0]?.seq ?? 0;
    const isHeld = listUserHolds({ statements: own, plain: [] }, own, new Date(now)).length > 0;
    if (!isHeld && own.every(({ at, until = at }) => Date.parse(until) < period.from)) return [];
    const isLost = isHeld && (backup === undefined || backup.isExpired || backup.isDamaged);
    const state = isHeld ? `is on hold${isLost ? ', but is damaged or gone' : ''}` : 'is not on hold any more';
    return buildRow(node.node, {
      result: isLost ? 'not-met' : isHeld ? 'met' : 'not-applicable',
      basis: own.every(({ isTrusted }) => isTrusted) ? 'verified' : 'recorded',
      text: `${formatSetId(node.node, seq)} ${state}.`,
      details: own.toReversed().map(describe),
    });
  });
}
