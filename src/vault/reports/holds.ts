import { formatSetId } from '#core/names.ts';
import { buildRow, type Row, type RowParts } from '#core/reports/report.ts';
import type { Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { readHoldStatements, type StoredStatement } from '../sets/hold-statements.ts';
import type { BackupRow } from '../sets/inventory.ts';
import { getReason } from '../sets/outside.ts';
import { listUserHolds } from '../sets/user-holds.ts';
import { isIntact, listKeptRows, type ReportedNode, type ReportFacts, takeInventoryOfCopies } from './backups.ts';

/** A row for each backup that is on hold now, or was held or released since the period began. */
export async function listHoldRows(facts: ReportFacts): Promise<Row[]> {
  const rows: Row[] = [];
  for (const node of facts.nodes.filter(({ isChain }) => !isChain)) {
    const findings: Finding[] = [];
    const read = () => readHoldStatements(facts.vault, node.node, facts.trust);
    const statements = await readOrAddFinding(findings, node.node, read);
    const details = findings.map(({ text }) => text);
    if (statements !== undefined) rows.push(...(await listRowsOfNode(facts, node, statements)));
    else rows.push(buildRow(node.node, { result: 'unknown', text: 'A hold cannot be read.', details }));
  }
  return rows;
}

function listRowsOfNode(facts: ReportFacts, node: ReportedNode, statements: readonly StoredStatement[]) {
  const { period, now, formatTime } = facts;
  const isHeld = (own: readonly StoredStatement[]) =>
    listUserHolds({ statements: own, plain: [] }, own, new Date(now)).length > 0;
  const isInPeriod = ({ at, until = at }: StoredStatement) => Date.parse(until) >= period.from;
  const describe = ({ act, at, by, reason, until, isTrusted }: StoredStatement) => {
    const what = act === 'release' ? 'released' : `held${until === undefined ? '' : ` until ${formatTime(until)}`}`;
    return `${formatTime(at)}: ${what} by ${by}${isTrusted ? '' : ', without a trusted signature'}: ${reason}`;
  };
  const listed = [...Map.groupBy(statements, ({ slot }) => slot)].filter(
    ([, own]) => isHeld(own) || own.some(isInPeriod),
  );
  return mapConcurrent(listed, async ([slot, own]) => {
    const row = listKeptRows(node).find(({ manifest }) => manifest.slot === slot);
    const seq = row?.seq ?? own[0]?.seq ?? 0;
    const { result, text } = isHeld(own) ? await judgeHeld(facts, node, { seq, slot }, row) : NOT_HELD;
    return buildRow(node.node, {
      result,
      basis: own.every(({ isTrusted }) => isTrusted) ? 'verified' : 'recorded',
      text: `${formatSetId(node.node, seq)} ${text}.`,
      details: own.toReversed().map(describe),
    });
  });
}

const NOT_HELD = { result: 'not-applicable', text: 'is not on hold any more' } as const;

/** A hold protects the backup in whichever vault has it. `row` is the first vault's. */
async function judgeHeld(
  facts: ReportFacts,
  { node, inventory }: ReportedNode,
  { seq, slot }: { readonly seq: number; readonly slot: string },
  row: BackupRow | undefined,
): Promise<RowParts> {
  const inFirst = inventory === undefined ? { notChecked: 'its records cannot be read' } : row && isIntact(row);
  if (inFirst === true) return { result: 'met', text: 'is on hold' };
  if (typeof inFirst === 'object') return { result: 'unknown', text: `is on hold, but ${inFirst.notChecked}` };
  try {
    const copies = facts.second && (await takeInventoryOfCopies(facts, facts.second, node, [seq]));
    const copy = copies?.find(({ manifest }) => manifest.slot === slot);
    const inSecond = copy !== undefined && isIntact(copy);
    if (inSecond === true) return { result: 'met', text: 'is on hold, and only the second vault has it whole' };
    if (inSecond !== false && copy?.hasSnapshotCopies === true)
      return { result: 'unknown', text: 'is on hold, and only the second account has copies, which were not checked' };
    return { result: 'not-met', text: 'is on hold, but is damaged or gone' };
  } catch (error) {
    return { result: 'unknown', text: `is on hold, and not whole in the first vault. The second: ${getReason(error)}` };
  }
}
