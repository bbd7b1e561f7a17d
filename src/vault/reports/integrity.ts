import { formatCount } from '../../core/format-count.ts';
import { type Finding, getWorstFindingStatus } from '../../core/proof.ts';
import { buildControl, buildRow, type Control, type Row, type RowParts } from '../../core/report/report.ts';
import { citeEnds, listProblems, type NodeBackups, type ReportFacts } from './backups.ts';

const HEADING = {
  id: 'integrity',
  title: 'Backups are intact',
  criterion:
    'When this report is made, every manifest in the vault is signed by a trusted key and cites the one before it, the parts of each backup fit together, and each file has its sealed size.',
} as const;

const WITHOUT_KEY = {
  result: 'unknown',
  basis: 'unknown',
  text: 'Without a public key, no signature was verified.',
} as const;

export function assessIntegrity({ verified, nodes, trust }: ReportFacts): Control {
  const problems = listProblems([...verified.findings, ...verified.members.flatMap(({ findings }) => findings)]);
  const text =
    problems.length === 0
      ? 'Keys, restore tests, delivery receipts and the other records passed verification.'
      : `Verification of the vault as a whole found ${formatCount(problems.length, 'problem')}.`;
  const evidence = nodes.map(({ manifests }) => manifests.at(-1));
  return buildControl(HEADING, [
    ...nodes.filter(({ manifests, findings }) => manifests.length + findings.length > 0).map(buildNodeRow),
    buildRow('vault', {
      ...judgeFindings(problems),
      text,
      evidence,
      ...(trust.size === 0 && problems.length === 0 && WITHOUT_KEY),
    }),
  ]);
}

function buildNodeRow({ node, isChain, inPeriod, manifests, findings }: NodeBackups): Row {
  const counts = `${formatCount(inPeriod.length, isChain ? 'run' : 'backup')} in the period, ${manifests.length} in all.`;
  const outcome = findings.length === 0 ? 'All passed verification.' : `${formatCount(findings.length, 'problem')}.`;
  const damaged = isChain ? [] : inPeriod.filter(({ status }) => status === 'violated');
  return buildRow(node, {
    ...judgeFindings(findings),
    text: `${counts} ${outcome}`,
    figures: { inPeriod: inPeriod.length, total: manifests.length, problems: findings.length },
    evidence: [manifests.at(-1), ...damaged, ...citeEnds(inPeriod)],
  });
}

function judgeFindings(findings: readonly Finding[]): Omit<RowParts, 'text'> {
  const status = getWorstFindingStatus(findings);
  const worstFirst = findings.toSorted((a, b) => Number(b.level === 'violation') - Number(a.level === 'violation'));
  const details = worstFirst.map(({ code, text }) => `${code}: ${text}`);
  if (status === 'unknown') return { result: 'unknown', details };
  return { result: status === 'proven' ? 'met' : 'not-met', basis: 'verified', details };
}
