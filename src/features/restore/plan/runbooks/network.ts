import type { NetworkPlan } from '../../../../core/restore/network-plan.ts';
import { formatBullets, formatCodeBlock, formatSection, formatStep, formatTableRow } from './markdown.ts';
import {
  APPROVAL_TITLE,
  describeAfterStart,
  describePlannedPart,
  describeStepsForOutsideMembers,
  formatPartId,
  listOtherNodeCautionTexts,
  OTHER_NODES_TITLE,
  PREFLIGHT_TITLES,
  SERVER_TROUBLESHOOTING,
} from './wording.ts';

/** Formats a network plan as a Markdown runbook. */
export function formatNetworkRunbook(plan: NetworkPlan): string[] {
  const { network, createdAt, parts, restores, servers, stop, start, check, waits, loses, after } = plan;
  const lost = parts.filter((part) => part.lost).map(formatPartId);
  return [
    `# Restore of ${network}`,
    '',
    `Lost: ${lost.join(', ')}. Planned at ${createdAt}. Run the commands in this order, from the folder in which the plan was made.`,
    ...formatSection('Do not', [
      '- Do not start any node before step 3 has succeeded: a forked network looks healthy at first.',
      '- Do not leave out one of the restores: they fit only together.',
      ...(restores.some(({ to }) => to === undefined)
        ? [
            '- Do not remove the old databases before the network runs well. To go back, stop all nodes. Run the commands of step 2 again with `--undo`; for snapshots in RDS, also use the old endpoints again.',
          ]
        : []),
      ...(restores.some(({ to }) => to !== undefined)
        ? [
            '- Do not delete the old instances in RDS before the network runs well. To go back, stop all nodes, run the commands of step 2 again with `--undo`, and use the old endpoints again.',
          ]
        : []),
    ]),
    ...formatPartsSection(plan),
    ...formatSection(
      'Other nodes',
      listOtherNodeCautionTexts(plan).flatMap((text, index) => [
        ...(index === 0 ? [OTHER_NODES_TITLE, ''] : []),
        `- ${text}`,
      ]),
    ),
    ...formatSection('1. Stop the nodes that will be restored', stop.flatMap(formatStep)),
    ...formatSection('2. Restore', [
      ...formatPreflightSql(plan, 'before'),
      ...(servers === undefined ? [] : [...servers.restore.flatMap(formatStep), '']),
      ...restores.flatMap(({ node, set, sealedAt, to, usableUntil, approve, apply }) => [
        ...(approve === undefined ? [] : [`${APPROVAL_TITLE}:`, ...formatCodeBlock(approve)]),
        `State of ${to ?? sealedAt}${usableUntil < createdAt ? '' : `, usable until ${usableUntil}`}:`,
        ...formatCodeBlock(apply),
        `Expect: \`${node} is restored ${to === undefined ? `from ${set}.` : `to ${to}`}\``,
        '',
      ]),
      ...formatPreflightSql(plan, 'after'),
    ]),
    ...formatSection('3. Compare all positions', [
      ...formatCodeBlock(check),
      'Expect: `No fork found`. If not, start nothing: it says what is wrong.',
    ]),
    ...formatSection('4. Start, in this order', [
      ...formatBullets(describeStepsForOutsideMembers(plan)),
      ...[...(servers?.archive ?? []), ...start].flatMap(formatStep),
    ]),
    ...formatSection('5. Afterwards', [
      ...(servers?.backup ?? []).flatMap(formatStep),
      ...formatBullets([...describeAfterStart(plan), ...after]),
      ...(waits.length === 0
        ? []
        : ['', 'This command exits when commands can be submitted again:', ...formatCodeBlock(`${check} --wait`)]),
    ]),
    ...formatSection('If something goes wrong', servers === undefined ? [] : formatBullets(SERVER_TROUBLESHOOTING)),
    ...formatSection('What is lost', formatBullets(loses)),
  ];
}

export const formatPartsSection = ({ parts }: NetworkPlan): string[] =>
  formatSection('What each component becomes', [
    '| component | becomes |',
    '|---|---|',
    ...parts.map((part) => formatTableRow(formatPartId(part), describePlannedPart(part))),
  ]);

/** Formats the SQL that a superuser must run. */
function formatPreflightSql({ foreseen = [] }: NetworkPlan, timingRelativeToRestore: 'before' | 'after'): string[] {
  const lines = foreseen
    .filter((each) => each.when === timingRelativeToRestore)
    .flatMap(({ component, what, why, make }) => [`- ${component}: ${what}: ${why}:`, ...formatCodeBlock(make, 'sql')]);
  return lines.length === 0 ? [] : [PREFLIGHT_TITLES[timingRelativeToRestore], '', ...lines];
}
