import type { Comparison } from '#core/sets/positions.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import { COLD, isColdFinding } from '#core/verify/cold.ts';
import { FILE_CODES, type Finding } from '#core/verify/proof.ts';
import type { MemberReport, SetReport } from '#core/verify/verify-report.ts';
import type { VerifyResult } from '#features/verify/verify-backups.ts';
import type { HistoryReport } from '#vault/chain/verify-history.ts';
import type { RenderAdvice } from '../command.ts';

/** The verdict, each problem, and what was not checked. */
export function formatVerifyResult(result: VerifyResult, render: RenderAdvice): string[] {
  const { status, sets, chains, members, claimed, skipped } = result.report;
  const all = listFindings(result);
  const snapshots = claimed.filter(({ code }) => ['SNAPSHOTS', 'VOLUMES', 'PGBACKREST'].includes(code));
  const isOtherKey = all.some(({ level, code }) => level === 'violation' && code === 'SIGNER_UNTRUSTED');
  const hasChainFailed = [...chains, ...members].some((each) => each.status === 'violated');
  return [
    status === 'proven' ? formatSuccess(result) : formatProblems(result),
    ...new Set(
      all.filter(({ code }) => code !== 'EXPIRED' && code !== COLD).map((each) => formatFinding(each, render)),
    ),
    ...formatColdFiles(all, render),
    ...(isOtherKey ? ['Check that this is the vault’s public key. After a key rotation, give the old one too.'] : []),
    ...(result.mode === 'structure' || isOtherKey ? [] : formatIntactBackups(sets, render)),
    ...(hasChainFailed ? [render('What to do about each problem of a chain: docs/members.md#findings-of-verify')] : []),
    ...formatComparedCopies(result),
    ...(result.checkpointFile?.written === true ? [`checkpoint saved in ${result.checkpointFile.file}`] : []),
    ...[...skipped, ...snapshots].map(({ text }) => `Not checked: ${render(text)}`),
  ];
}

/** Years of cold files must not push a real problem off the screen. */
const MAX_COLD_LINES = 10;

function formatColdFiles(findings: readonly Finding[], render: RenderAdvice): string[] {
  const lines = [...new Set(findings.filter(isColdFinding).map((each) => formatFinding(each, render)))];
  if (lines.length === 0) return [];

  const more = lines.length > MAX_COLD_LINES ? ' --json names them all.' : '';
  const summary = `Not checked: ${formatCount(lines.length, 'file')} in cold storage (docs/cold-storage.md).${more}`;
  return [...lines.slice(0, MAX_COLD_LINES), render(summary)];
}

const listFindings = ({ report: { sets, chains, members, findings } }: VerifyResult): Finding[] =>
  [...sets, ...chains, ...members].flatMap((each) => each.findings).concat(findings);

/** The manual explains a finding by its code. The routine note on a chain’s signatures needs none. */
export const formatFinding = ({ level, code, text }: Finding, render: RenderAdvice): string =>
  `  ${level === 'violation' ? 'problem' : level}: ${render(text)}${code === 'BLOCKS_COMMITTED' ? '' : ` [${code}]`}`;

/** One line for each backup, chain and member. */
export function formatVerifyDetails(result: VerifyResult): string[] {
  const { heads, sets, chains, members, claimed } = result.report;
  const { mode } = result;
  return [
    '',
    `vault ${result.vault}`,
    ...sets.flatMap((set) => formatSetReport(set, mode === 'structure')),
    ...chains.map((chain) => formatChainReport(chain, mode === 'structure' || mode === 'without-chain-files')),
    ...members.map(formatMemberReport),
    ...formatSecondVaultLine(result),
    ...heads.map(({ node, seq, sha256 }) => `head of ${node}: ${seq}, ${sha256}`),
    ...claimed.map(({ text }) => `Taken on trust: ${text}`),
  ];
}

const formatState = (status: Status, wasContentSkipped = false): string =>
  ({ proven: wasContentSkipped ? 'not read' : 'verified', violated: 'failed', unknown: 'unknown' })[status].padEnd(8);

function formatSecondVaultLine({ secondVault, mode }: VerifyResult): string[] {
  if (secondVault === undefined) return [];
  const { vault, status, bytes } = secondVault;
  return [`${formatState(status, mode === 'structure')}  second vault ${vault}  ${formatBytes(bytes)} read`];
}

function formatComparedCopies({ compared, remembered }: VerifyResult): string[] {
  const lines = compared.flatMap((other) =>
    other.chains.map(({ node, seq }) => `compared with ${other.with}: ${node} up to manifest ${seq}`),
  );
  if (remembered === undefined) return lines;
  const { file, written } = remembered;
  return [...lines, written ? `remembered in ${file}` : `not remembered: ${file} has not changed`];
}

type Status = SetReport['status'];

const LIST = new Intl.ListFormat('en-GB');

/** Says "Verified" only if the files were read. */
function formatSuccess({ mode, secondVault, report: { sets, chains, members, claimed } }: VerifyResult): string {
  const what = LIST.format([
    ...(sets.length === 0 && chains.length > 0 ? [] : [formatCount(sets.length, 'backup')]),
    ...(chains.length === 0 ? [] : [formatCount(chains.length, 'chain')]),
    ...(members.length === 0 ? [] : [formatCount(members.length, 'member')]),
    ...(secondVault?.status === 'proven' ? ['the second vault'] : []),
  ]);
  if (mode === 'structure') return `Checked only the signatures and file sizes of ${what}.`;
  if (mode === 'without-chain-files') return `Verified ${what}, without chain files.`;
  const bytes = formatBytes([...sets, ...chains].reduce((sum, each) => sum + each.bytes, 0));
  const hint = claimed.some(({ code }) => code === 'CONTENTS') ? ' Not decrypted: add --deep.' : '';
  return `Verified ${what} (${bytes} read${mode === 'deep' ? ', contents checked' : ''}).${hint}`;
}

/** `FAILED: damaged files in 1 of 3 backups (validator-1/3)`. */
function formatProblems(result: VerifyResult): string {
  const { vault, secondVault, report } = result;
  const describe = <T extends { status: Status }>(all: readonly T[], noun: string, getName: (each: T) => string) => {
    const names = all.filter(({ status }) => status !== 'proven').map(getName);
    const shown = names.length > 5 ? [...names.slice(0, 5), '…'] : names;
    return names.length === 0 ? [] : [`${names.length} of ${formatCount(all.length, noun)} (${shown.join(', ')})`];
  };
  const parts = [
    ...describe(report.sets, 'backup', ({ set }) => set),
    ...describe(report.chains, 'chain', ({ node }) => node),
    ...describe(report.members, 'member', ({ member }) => member),
    ...(secondVault?.findings.some(({ level }) => level !== 'note') === true ? ['the second vault'] : []),
  ];
  const what = parts.length === 0 ? `the vault ${vault}` : LIST.format(parts);
  if (report.status !== 'violated') return `UNKNOWN: could not verify ${what}.`;
  const violations = listFindings(result).filter(({ level }) => level === 'violation');
  const isDamage = violations.length > 0 && violations.every(({ code }) => FILE_CODES.test(code));
  return `FAILED: ${isDamage ? 'damaged files' : 'problems'} in ${what}.`;
}

/** The next step for each node with a backup that failed. */
function formatIntactBackups(sets: readonly SetReport[], render: RenderAdvice): string[] {
  return [...Map.groupBy(sets, ({ set }) => set.split('/')[0])].flatMap(([node, own]) => {
    if (!own.some(({ status }) => status === 'violated')) return [];
    const intact = own.findLast(({ status, expired }) => status === 'proven' && !expired);
    return intact === undefined
      ? render(`Take a new backup of ${node}. \`ledgerhold status\` shows whether an older one can be restored.`)
      : render(`${intact.set} is intact. For the backups that failed, see docs/runbooks/set-damaged.md.`);
  });
}

function formatSetReport({ set, slot, status, expired, comparisons }: SetReport, wasContentSkipped: boolean): string[] {
  const state = status === 'proven' && expired ? 'expired ' : formatState(status, wasContentSkipped);
  return [`${state}  ${set}${slot === undefined ? '' : `  ${slot}`}`, ...comparisons.map(formatComparison)];
}

function formatChainReport({ node, status, files, orphaned, head }: HistoryReport, wasContentSkipped: boolean): string {
  const blocks = head === null ? 'no blocks yet' : `blocks 0 to ${head.number}, ${head.hash}`;
  const left = orphaned === 0 ? '' : `; ${formatCount(orphaned, 'file is', 'files are')} no longer part of the chain`;
  return `${formatState(status, wasContentSkipped)}  ${node}  ${formatCount(files, 'file')}, ${blocks}${left}`;
}

/** Deliveries are verified from their documents, so this line is the same if no bytes are read. */
function formatMemberReport({ member, status, receipts, proofs, totals }: MemberReport): string {
  const objects = totals === null ? '' : `, ${formatCount(totals.objects, 'object')} there`;
  return `${formatState(status)}  member ${member}  ${formatCount(receipts, 'delivery', 'deliveries')}${objects}, ${formatCount(proofs, 'read-back')}`;
}

function formatComparison({ lower, upper, difference, unit, scope }: Comparison): string {
  const on = scope === undefined ? '' : ` on ${scope}`;
  const holds = BigInt(difference) <= 0n ? '≤' : '>';
  return `          ${lower.component} ${lower.counter} ${lower.value} ${holds} ${upper.component} ${upper.counter} ${upper.value} (${unit}${on})`;
}
