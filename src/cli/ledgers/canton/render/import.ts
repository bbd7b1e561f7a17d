import { join } from 'node:path';
import type { RenderAdvice } from '#cli/command.ts';
import { formatCount } from '#core/text/format-count.ts';
import { toPrintableLine } from '#core/text/printable.ts';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import type { CommitmentsResult } from '#ledgers/canton/import/commitments.ts';
import type { ImportResult } from '#ledgers/canton/import/json.ts';
import type { LeftOutReason, WrongSignature } from '#protocols/canton/import/moves.ts';
import { RUN_SCRIPT } from '#protocols/canton/import/script.ts';
import { formatList, PAGE, shorten } from './export.ts';

const WHY_LEFT_OUT: Readonly<Record<LeftOutReason, string>> = {
  'other-hosts': 'another participant hosts it too. Replicate it from there',
  'hosted-since': 'it was hosted elsewhere after the export, and may have spent contracts. Export that participant',
  'unknown-hosting': 'the new participant lacks its present hosting. If it is still catching up, run this again',
  'not-connected': 'the new participant has not joined this synchronizer. Connect it, and run this again',
  'admin-party': 'it is the old participant’s own party, which no other participant can host',
  'no-coins': 'Scan has not returned its coins. Run the script, and then run this again for the remaining parties',
};

const WHY_WRONG: Readonly<Record<WrongSignature['reason'], string>> = {
  invalid: 'none of its keys has signed its present hash',
  'unknown-party': 'the export has no such party',
};

const countParties = (moves: readonly { readonly party: string }[]): string =>
  formatCount(new Set(moves.map(({ party }) => party)).size, 'party', 'parties');

export function formatImport(result: ImportResult, render: RenderAdvice): string[] {
  const { folder, participant, toHost, hosted, unsigned, leftOut, wrongSignatures, contracts, dars } = result;
  const fromScan = contracts.fromScan === 0 ? '' : `, of which ${contracts.fromScan} are from Scan`;
  const formatMove = ({ party, synchronizer }: ImportResult['toHost'][number]) =>
    `${shorten(party)}, on ${shorten(synchronizer)}`;

  return [
    `${countParties(toHost)} can move to ${shorten(participant)}, which hosts ${countParties(hosted)} of the export already.`,
    `${folder} has the script, ${formatCount(dars, 'DAR')} and ${formatCount(contracts.fromExport + contracts.fromScan, 'contract')}${fromScan}. The files are not encrypted.`,
    ...formatList(
      'Wrong signatures:',
      wrongSignatures.map(({ party, where, reason }) => `${toPrintableLine(party)} (${where}): ${WHY_WRONG[reason]}`),
    ),
    ...formatList('Left out until their owners sign:', unsigned.map(formatMove)),
    ...formatList(
      'Left out:',
      leftOut.map((each) => `${formatMove(each)}: ${WHY_LEFT_OUT[each.reason]}`),
    ),
    '',
    ...formatNextSteps(result).map(render),
  ];
}

function formatNextSteps({ folder, files, toHost, hosted, unsigned }: ImportResult): string[] {
  const signing = [
    `Send ${join(folder, files.hashes ?? '')} to the owners of ${countParties(unsigned)}. Then run this again with --signatures FILE and a new --to.`,
  ];
  const running = [
    'To import now, stop the new participant’s applications, and run the script. After an interruption, run it again.',
    `  (cd ${quoteShellPath(folder)} && ${RUN_SCRIPT})`,
  ];
  return [
    ...(unsigned.length === 0 ? [] : signing),
    ...(toHost.length + hosted.length === 0 ? [] : running),
    `The details, and the steps after the import, are in ${PAGE}.`,
  ];
}

export function formatCommitments(result: CommitmentsResult, render: RenderAdvice): string[] {
  const { node, since, agree, disagree, unanswered, disagreeing, silent } = result;
  const isWaiting = disagree === 0 && (unanswered > 0 || agree === 0);
  return [
    `${node}: of its counterparties since ${since}, ${agree} agree, ${disagree} disagree, and ${unanswered} have not answered.`,
    ...formatList('They disagree:', disagreeing.map(shorten)),
    ...formatList('They have not answered:', silent.map(shorten)),
    ...(disagree > 0 ? ['', render(`Submit no command yet. See ${PAGE}#check-the-commitments`)] : []),
    ...(isWaiting ? ['', 'Run this again after the synchronizer’s next reconciliation interval.'] : []),
  ];
}
