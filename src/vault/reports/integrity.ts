import { type AuditRecord, type AuditRole, type Loss, listOpenLosses } from '#core/audit/audit.ts';
import { dropFailure } from '#core/errors.ts';
import { getDataReadAt, getReadAt } from '#core/evidence/queries.ts';
import type { Evidence } from '#core/evidence/record.ts';
import { formatSetId } from '#core/names.ts';
import { buildControl, buildRow, type Control, type Row, type RowParts } from '#core/reports/report.ts';
import { GAP_ACCEPTED } from '#core/sets/gap.ts';
import { formatCount } from '#core/text/format-count.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { isColdFinding } from '#core/verify/cold.ts';
import { createUnknownFinding, type Finding, getWorstFindingStatus } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readAuditRecord } from '../audit/records.ts';
import { readEvidenceWithKeys, type StoredEvidence } from '../records/evidence.ts';
import { listGivenUpSince } from '../sets/given-up.ts';
import { toDamageFinding } from '../verify/recorded-damage.ts';
import { citeEnds, listKeptRows, listProblems, type ReportedNode, type ReportFacts } from './backups.ts';
import { listReadRows } from './reads.ts';

function describeOutcome(findings: readonly Finding[]): string {
  if (findings.length === 0) return 'All passed verification.';

  const cold = findings.filter(isColdFinding).length;
  const problems = `${formatCount(findings.length - cold, 'problem')}.`;
  return cold === 0 ? problems : `${problems} Not checked: ${formatCount(cold, 'file')} in cold storage.`;
}

const HEADING = {
  id: 'integrity',
  title: 'Backups are intact',
  criterion:
    'When this report is made, every manifest in the vault is signed by a trusted key and is linked to the one before it, the parts of each backup fit together, each file has its recorded size, the snapshots and pgBackRest backups that it refers to are listed, no backup is overdue for its read-back, and no earlier read or audit has found damage that is still there.',
} as const;

const WITHOUT_KEY = {
  result: 'unknown',
  basis: 'unknown',
  text: 'Without a public key, no signature was verified.',
} as const;

export async function assessIntegrity(facts: ReportFacts): Promise<Control> {
  const { verified, nodes, trust } = facts;
  const stored = nodes.filter(({ manifests, findings }) => manifests.length + findings.length > 0);
  const problems = listProblems([...verified.findings, ...verified.members.flatMap(({ findings }) => findings)]);
  const text =
    problems.length === 0
      ? 'Keys, restore tests, delivery receipts and the other records passed verification.'
      : `Verification of the vault as a whole found ${describeOutcome(problems)}`;
  const gaps = verified.findings.filter(({ code }) => code === GAP_ACCEPTED);
  const evidence = nodes.map(({ manifests }) => manifests.at(-1));
  return buildControl(HEADING, [
    ...(await mapConcurrent(stored, (node) => listNodeRows(facts, node))).flat(),
    buildRow('vault', {
      ...judgeFindings([...problems, ...gaps]),
      text: gaps.length === 0 ? text : `${text} The manifests have ${formatCount(gaps.length, 'accepted gap')}.`,
      evidence,
      ...(trust.size === 0 && problems.length === 0 && WITHOUT_KEY),
    }),
    ...(verified.network === undefined ? [] : await listAuditRows(facts)),
  ]);
}

async function listNodeRows(facts: ReportFacts, backups: ReportedNode): Promise<Row[]> {
  const evidence = await readEvidenceWithKeys(facts.vault, facts.publicKeys, backups.node, new Date(facts.now));
  return [await buildNodeRow(facts, backups, evidence), ...(await listReadRows(facts, backups, evidence))];
}

async function buildNodeRow(facts: ReportFacts, backups: ReportedNode, evidence: StoredEvidence): Promise<Row> {
  const { node, isChain, inPeriod, manifests } = backups;
  const rows = listKeptRows(backups);
  const recorded = evidence.damage.filter(({ vault }) => vault === 'first').map(toDamageFinding);
  const unreadable = evidence.unreadable === undefined ? [] : [toUnreadableFinding(evidence.unreadable)];
  const isNew = ({ about }: Finding) => !backups.findings.some((each) => each.about === about);
  const { violation: gone = [], unknown: unseen = [] } = Object.groupBy(
    rows.flatMap((row) => row.outside),
    ({ level }) => level,
  );
  // One cause is enough: a failed listing concerns every backup.
  const findings = [...backups.findings, ...gone, ...recorded.filter(isNew), ...unseen.slice(-1), ...unreadable];
  const judged = judgeFindings(findings);
  const losses = isChain ? [] : await describeAcceptedLosses(facts, backups);
  const accepted = losses.length === 0 ? '' : ` ${formatCount(losses.length, 'loss was', 'losses were')} accepted.`;
  const counts = `${formatCount(inPeriod.length, isChain ? 'run' : 'backup')} in the period, ${manifests.length} in all.`;
  const outcome = describeOutcome(findings);
  const damaged = isChain ? [] : inPeriod.filter(({ status }) => status === 'violated');
  return buildRow(node, {
    ...judged,
    details: [...(judged.details ?? []), ...losses],
    text: `${counts} ${outcome}${accepted} ${describeReads(facts, backups, evidence)}`,
    figures: {
      inPeriod: inPeriod.length,
      total: manifests.length,
      problems: findings.filter((each) => !isColdFinding(each)).length,
    },
    evidence: [manifests.at(-1), ...damaged, ...citeEnds(inPeriod)],
  });
}

/** The backups that were given up as damaged since the period began, and those that stay for a whole component. */
async function describeAcceptedLosses({ vault, period, formatTime }: ReportFacts, backups: ReportedNode) {
  const deleted = await listGivenUpSince(vault, backups.node, period.from);
  return [
    ...deleted.map(
      ({ node, seq, expiredAt }) => `${formatSetId(node, seq)} was given up as damaged on ${formatTime(expiredAt)}`,
    ),
    ...listKeptRows(backups).flatMap(({ stored, isGivenUp }) =>
      isGivenUp ? `${stored.id} was given up as damaged` : [],
    ),
  ];
}

function toUnreadableFinding(key: string): Finding {
  const text = `${key}, the record of earlier reads, is damaged or not signed by a trusted key`;
  return createUnknownFinding('EVIDENCE_UNREADABLE', key, text);
}

/** Says next to the verdict how much of it rests on the bytes themselves. */
function describeReads({ verified, formatTime }: ReportFacts, backups: ReportedNode, evidence: Evidence): string {
  const { head } = verified.chains.find((chain) => chain.node === backups.node) ?? {};
  if (head) {
    const at = getReadAt(evidence, { blocks: [0, head.number] });
    return at
      ? `Every file was read back on or after ${formatTime(at.toISOString())}.`
      : 'Not all files were read back.';
  }
  const kept = listKeptRows(backups);
  const reads = kept.map(({ seq, components }) => getDataReadAt(evidence, { seq }, components));
  const times = reads.flatMap((at) => at?.toISOString() ?? []).sort();
  const since = times[0] === undefined ? '' : `, on or after ${formatTime(times[0])}`;
  return `Read back: ${times.length} of ${kept.length} kept${since}.`;
}

function judgeFindings(findings: readonly Finding[]): Omit<RowParts, 'text'> {
  const status = getWorstFindingStatus(findings);
  const worstFirst = findings.toSorted((a, b) => Number(b.level === 'violation') - Number(a.level === 'violation'));
  const details = worstFirst.map(({ code, text }) => `${code}: ${text}`);
  if (status === 'unknown') return { result: 'unknown', details };
  return { result: status === 'proven' ? 'met' : 'not-met', basis: 'verified', details };
}

/** A row for the daily audit of each vault. A vault that was never audited changes no result. */
async function listAuditRows(facts: ReportFacts): Promise<Row[]> {
  const { vault, second, trust } = facts;
  const ofFirst = await readAuditRecord({ vault, role: 'first' }, trust);
  const rows = [buildRow('audit', judgeAudit(facts, ofFirst, 'first'))];
  if (second === undefined) return rows;
  const fromFirst = await readAuditRecord({ vault: second, role: 'second', firstVault: vault }, trust);
  // The control for the second copy reports a vault that is unreachable.
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the first vault's record of that audit stands in
  const own = await readAuditRecord({ vault: second, role: 'own' }, trust).catch(dropFailure(VaultUnavailable));
  const ofSecond = own ?? fromFirst;
  if (ofSecond === undefined) return rows;
  return [...rows, buildRow('audit of the second vault', judgeAudit(facts, ofSecond, own ? 'own' : 'second'))];
}

function judgeAudit({ formatTime, nodes }: ReportFacts, record: AuditRecord | undefined, role: AuditRole): RowParts {
  const { audit, failure } = record ?? {};
  const open = listOpenLosses(audit, role);
  const accepted = audit?.losses.filter(({ acceptedAt }) => acceptedAt !== undefined) ?? [];
  const describe = ({ code, key, acceptedAt }: Loss) =>
    `${code}: ${key}${acceptedAt === undefined ? '' : `, accepted on ${formatTime(acceptedAt)}`}`;
  const sentences = [
    audit ? `The daily audit last completed on ${formatTime(audit.completedAt)}.` : 'No daily audit has completed.',
    ...(open.length > 0 ? [`It has found ${formatCount(open.length, 'loss', 'losses')}.`] : []),
    ...(failure ? [`It has failed since ${formatTime(failure.since)}: ${failure.message}`] : []),
  ];
  const ifNothingFound = audit === undefined ? 'not-applicable' : 'met';
  return {
    result: open.length > 0 ? 'not-met' : failure ? 'unknown' : ifNothingFound,
    basis: 'recorded',
    text: sentences.join(' '),
    details: [...open, ...accepted].map(describe),
    figures: { losses: open.length, accepted: accepted.length },
    evidence: nodes.map(({ manifests }) => manifests.at(-1)),
  };
}
