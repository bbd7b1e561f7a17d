import type { RenderAdvice } from '#cli/command.ts';
import { formatBulletSectionIfAny } from '#cli/render/restore/steps.ts';
import { formatCount } from '#core/text/format-count.ts';
import { formatTable } from '#features/shared/format.ts';
import type { ExportResult } from '#ledgers/canton/export/json.ts';
import type { NamedContract } from '#protocols/canton/export/contents.ts';

export const PAGE = 'docs/protocols/canton-export.md';
const MAX_LISTED = 50;

/** `isRequested`: the user has asked for files. */
export function formatExport(result: ExportResult, isRequested: boolean, render: RenderAdvice): string[] {
  const { participant, offset, from, parties, reassignments, leftOut, doubts, cautions } = result;
  const shared = parties.filter(({ otherHosts }) => otherHosts.length > 0);
  const unassigned = reassignments.flatMap(({ id, source, target, contracts }) => {
    const move = `from ${shorten(source)} to ${shorten(target)}`;
    return contracts.length === 0
      ? `those of ${id}, ${move}`
      : contracts.map((each) => `${formatContract(each)}, ${move}`);
  });

  return [
    ...formatVerdict(result, isRequested, render),
    ...(result.mayCatchUp ? ['', render(RESTORE_INSTEAD)] : []),
    '',
    `${shorten(participant)} at offset ${offset}, from ${from}:`,
    `${formatCount(parties.length, 'party', 'parties')}, ${formatCount(result.dars.length, 'DAR')}, ${formatCount(result.users, 'user')}`,
    '',
    ...formatSynchronizers(result),
    '',
    ...formatParties(result),
    ...formatList(
      'Left out, because these parties can spend on another participant:',
      shared.map(({ party, otherHosts }) => `${shorten(party)}, on ${otherHosts.map(shorten).join(', ')}`),
    ),
    ...formatList('In mid-reassignment, which no export can bring back:', unassigned),
    ...formatList('Left out, because they were spent after the ledger end:', leftOut.spent.map(formatContract)),
    ...formatList('A later state may exist:', doubts.map(render)),
    ...formatBulletSectionIfAny('Before you import:', cautions),
    ...formatNextSteps(result, render),
  ];
}

const RESTORE_INSTEAD =
  'This participant may still catch up. Unless its synchronizer refuses it or it has missed an upgrade, start it again or run `ledgerhold restore run` instead, which loses no contract.';

function formatVerdict(result: ExportResult, isRequested: boolean, render: RenderAdvice): string[] {
  const { folder, refusals, synchronizers } = result;
  const contracts = formatCount(
    synchronizers.reduce((sum, { exported }) => sum + exported, 0),
    'contract',
  );
  if (folder !== undefined) return [`Exported ${contracts} to ${folder}. The files are not encrypted.`];
  if (refusals.length === 0) return [`${contracts} can be exported. To write the import files, add --to FOLDER.`];

  const remedies = new Set(refusals.map(({ remedy }) => render(remedy)));
  return [
    `${isRequested ? 'No import files were written' : 'Import files would be refused'}, because they could revive spent contracts:`,
    ...refusals.map(({ message }) => `  - ${message}`),
    ...remedies,
  ];
}

const formatSynchronizers = ({ synchronizers }: ExportResult): string[] =>
  formatTable([
    ['SYNCHRONIZER', 'RECORD TIME', 'ACTIVE', 'TO EXPORT'],
    ...synchronizers.map((each) => [shorten(each.synchronizer), each.recordTime, `${each.active}`, `${each.exported}`]),
  ]);

function formatParties({ parties }: ExportResult): string[] {
  const rows = parties.flatMap(({ party, kind, templates }) => {
    const name = kind === 'local' ? shorten(party) : `${shorten(party)} (${kind})`;
    if (templates.length === 0) return [[name, '0', '0', '0', '–']];
    return templates.map((each) => [
      name,
      `${each.active}`,
      `${each.exported}`,
      `${each.possiblyOutdated}`,
      each.template,
    ]);
  });
  const table = formatTable([
    ['PARTY', 'ACTIVE', 'TO EXPORT', 'POSSIBLY OUTDATED', 'TEMPLATE'],
    ...rows.slice(0, MAX_LISTED),
  ]);
  return [...table, ...formatRest(rows.length)];
}

function formatNextSteps({ folder }: ExportResult, render: RenderAdvice): string[] {
  if (folder === undefined) return [];
  return [
    '',
    'Never start the old participant again: each transaction would outdate these files.',
    render(
      `When the new participant has joined the synchronizers, continue with \`ledgerhold canton prepare-import\`: ${PAGE}`,
    ),
  ];
}

export const formatList = (title: string, lines: readonly string[]): string[] =>
  formatBulletSectionIfAny(title, [...lines.slice(0, MAX_LISTED), ...formatRest(lines.length)]);

const formatRest = (count: number): string[] =>
  count > MAX_LISTED ? [`and ${count - MAX_LISTED} more: --json has them`] : [];

const formatContract = ({ id, template, stakeholders }: NamedContract): string =>
  `${id} (${template} of ${stakeholders.map(shorten).join(', ')})`;

/** As Canton's console shows an id. */
export const shorten = (id: string): string => id.replace(/(::[0-9a-f]{12})[0-9a-f]{56}$/, '$1…');
