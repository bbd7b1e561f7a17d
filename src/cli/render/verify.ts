import { formatBytes } from '../../core/format-bytes.ts';
import { formatCount } from '../../core/format-count.ts';
import { type Finding, getWorstFindingStatus } from '../../core/proof.ts';
import type { Comparison } from '../../core/sets/positions.ts';
import type { VerifyResult } from '../../features/verify/verify-backups.ts';
import type { HistoryReport } from '../../vault/chain/verify-history.ts';
import type { MemberReport } from '../../vault/members/verify-deliveries.ts';
import type { Limit } from '../../vault/verify/limits.ts';
import type { SetReport } from '../../vault/verify/verify.ts';

export function formatVerifyResult(result: VerifyResult): string[] {
  const { heads, sets, chains, members, findings, claimed, skipped } = result.report;
  const { mode } = result;
  return [
    ...sets.flatMap((set) => formatSetReport(set, mode === 'structure')),
    ...chains.flatMap((chain) => formatChainReport(chain, mode === 'structure' || mode === 'without-chain-files')),
    ...members.flatMap(formatMemberReport),
    ...formatSecondVaultLine(result),
    ...findings.map(formatFinding),
    ...(sets.length + chains.length + findings.length === 0 ? [] : ['']),
    ...heads.map(({ node, seq, sha256 }) => `head of ${node}: ${seq}, ${sha256}`),
    ...formatComparedAndRememberedLines(result),
    ...formatVerificationCaveats('only claimed', claimed),
    ...formatVerificationCaveats('not looked at', skipped),
    ...(result.recorded?.isRecorded === false ? [`not recorded: ${result.recorded.why}`] : []),
    formatOverallVerdictLine(result),
  ];
}

function formatSecondVaultLine({ secondVault, mode }: VerifyResult): string[] {
  if (secondVault === undefined) return [];
  const { vault, status, bytes } = secondVault;
  const state = status === 'proven' && mode === 'structure' ? 'in order' : status;
  return [`${state.padEnd(8)}  second vault ${vault}  ${formatBytes(bytes)} read`];
}

function formatComparedAndRememberedLines({ compared, remembered }: VerifyResult): string[] {
  const lines = compared.flatMap((other) =>
    other.chains.map(({ node, seq }) => `compared with ${other.with}: ${node} up to manifest ${seq}`),
  );
  if (remembered === undefined) return lines;
  const { file, written } = remembered;
  return [...lines, written ? `remembered in ${file}` : `not remembered: ${file} has not changed`];
}

/** A success is only called `PROVEN` if every byte was read. */
const SUCCESS_LABELS = {
  structure: 'STRUCTURE_ONLY',
  'without-chain-files': 'WITHOUT_CHAIN_FILES',
  bytes: 'PROVEN',
  deep: 'PROVEN',
} as const;

function formatOverallVerdictLine({
  vault,
  mode,
  secondVault,
  report: { status, sets, chains, members },
}: VerifyResult): string {
  const bytes = formatBytes([...sets, ...chains].reduce((sum, each) => sum + each.bytes, 0));
  const extent = {
    structure: 'no bytes were read: run it without --quick',
    'without-chain-files': `chain files were not checked; ${bytes} read`,
    bytes: `${bytes} read`,
    deep: `${bytes} read and opened`,
  }[mode];
  const counts = [
    ...(sets.length === 0 && chains.length > 0 ? [] : [formatProvenOutOfTotal(sets, 'backup')]),
    ...(chains.length === 0 ? [] : [formatProvenOutOfTotal(chains, 'chain')]),
    ...(members.length === 0 ? [] : [formatProvenOutOfTotal(members, 'member')]),
  ];
  // Findings about an earlier manifest, a key or a lease belong to none of the checked sets.
  const countedStatus = getWorstFindingStatus([...sets, ...chains, ...members].flatMap((each) => each.findings));
  const other = secondVault?.status === status ? 'its second vault' : 'other parts of the vault';
  const rest = status === countedStatus ? '' : `, but not ${other},`;
  const label = status === 'proven' ? SUCCESS_LABELS[mode] : status.toUpperCase();
  return `${label}: ${counts.join(', ')}${rest} in ${vault} (${extent})`;
}

/** Formats how many reports are proven, such as `2 of 3 sets`. */
const formatProvenOutOfTotal = (reports: readonly { readonly status: string }[], noun: string): string =>
  `${reports.filter(({ status }) => status === 'proven').length} of ${formatCount(reports.length, noun)}`;

const formatVerificationCaveats = (title: string, limits: readonly Limit[]): string[] =>
  limits.length === 0 ? [] : [`${title}:`, ...limits.map(({ text }) => `          ${text}`)];

function formatSetReport(
  { set, slot, status, expired, comparisons, findings }: SetReport,
  wasContentSkipped: boolean,
): string[] {
  const state = status !== 'proven' ? status : expired ? 'expired' : wasContentSkipped ? 'in order' : 'proven';
  return [
    `${state.padEnd(8)}  ${set}${slot === undefined ? '' : `  slot ${slot}`}`,
    ...comparisons.map(formatComparison),
    ...findings.map(formatFinding),
  ];
}

function formatChainReport(
  { node, status, files, orphaned, head, findings }: HistoryReport,
  wasContentSkipped: boolean,
): string[] {
  const state = status !== 'proven' ? status : wasContentSkipped ? 'in order' : 'proven';
  const blocks = head === null ? 'no blocks yet' : `blocks 0 to ${head.number}, ${head.hash}`;
  const left = orphaned === 0 ? '' : `; ${formatCount(orphaned, 'file is', 'files are')} no longer part of the chain`;
  return [
    `${state.padEnd(8)}  ${node}  ${formatCount(files, 'file')}, ${blocks}${left}`,
    ...findings.map(formatFinding),
  ];
}

/** Deliveries are verified from their documents, so this line is the same if no bytes are read. */
function formatMemberReport({ member, status, receipts, proofs, totals, findings }: MemberReport): string[] {
  const objects = totals === null ? '' : `, ${formatCount(totals.objects, 'object')} there`;
  const line = `${status.padEnd(8)}  member ${member}  ${formatCount(receipts, 'receipt')}${objects}, ${formatCount(proofs, 'proof')}`;
  return [line, ...findings.map(formatFinding)];
}

function formatComparison({ lower, upper, difference, unit, scope }: Comparison): string {
  const on = scope === undefined ? '' : ` on ${scope}`;
  const holds = BigInt(difference) <= 0n ? '≤' : '>';
  return `          ${lower.component} ${lower.counter} ${lower.value} ${holds} ${upper.component} ${upper.counter} ${upper.value} (${unit}${on})`;
}

const formatFinding = ({ level, code, text }: Finding): string => `          ${level} ${code}: ${text}`;
