import type { NetworkPlan } from '../../../../core/restore/network-plan.ts';
import type { Notice } from '../../../../core/restore/notices.ts';
import type { ListedStep } from '../../../../core/restore/steps.ts';
import {
  describeAfterStart,
  describePlannedPart,
  formatPartId,
  listOtherNodeCautionTexts,
  listSetCautions,
  OTHER_NODES_TITLE,
  SERVER_TROUBLESHOOTING,
} from '../../shared/wording.ts';
import { formatBullets, formatCodeBlock, formatSection, formatStepSections, formatTableRow } from './markdown.ts';

/** Formats a network plan as a Markdown runbook. */
export function formatNetworkRunbook(
  plan: NetworkPlan,
  steps: readonly ListedStep[],
  run: string,
  notices: readonly Notice[] = [],
): string[] {
  const { network, createdAt, parts, restores, servers, check, waits, loses, after } = plan;
  const lost = parts.filter((part) => part.lost).map(formatPartId);
  return [
    `# Restore of ${network}`,
    '',
    `Lost: ${lost.join(', ')}. Planned at ${createdAt}. Run the commands in this order, from the folder in which the plan was made.`,
    ...formatSection('Do not', [
      '- Do not start any node before all positions are compared: a forked network looks healthy at first.',
      '- Do not leave out one of the restores: they fit only together.',
      ...(restores.some(({ to }) => to === undefined)
        ? [
            '- Do not remove the old databases before the network runs well. To go back, stop all nodes. Run each `restore apply` again with `--undo`; for snapshots in RDS, also use the old endpoints again.',
          ]
        : []),
      ...(restores.some(({ to }) => to !== undefined)
        ? [
            '- Do not delete the old instances in RDS before the network runs well. To go back, stop all nodes, run each `restore apply` again with `--undo`, and use the old endpoints again.',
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
    ...formatSection(
      'Before you begin',
      formatBullets([...listSetCautions(plan), ...notices.map(({ message }) => message)]),
    ),
    ...formatStepSections(steps, run),
    ...formatSection('Afterwards', [
      ...formatBullets([...describeAfterStart(plan), ...after]),
      ...(waits.length === 0
        ? []
        : ['', 'This command exits when commands can be submitted again:', ...formatCodeBlock(`${check} --wait`)]),
    ]),
    ...formatSection('If something goes wrong', servers === undefined ? [] : formatBullets(SERVER_TROUBLESHOOTING)),
    ...formatSection('What is lost', formatBullets(loses)),
  ];
}

const formatPartsSection = ({ parts }: NetworkPlan): string[] =>
  formatSection('What each component becomes', [
    '| component | becomes |',
    '|---|---|',
    ...parts.map((part) => formatTableRow(formatPartId(part), describePlannedPart(part))),
  ]);
