import type { NetworkPlan } from '../../../../core/restore/network-plan.ts';
import type { Command } from '../../../../core/restore/plan.ts';
import { formatBullets, formatSection, formatStep } from './markdown.ts';
import { formatPartsSection } from './network.ts';
import { describeCaution, describeStepsForOutsideMembers, describeWait, SERVER_TROUBLESHOOTING } from './wording.ts';

/** Lists the titled steps of a plan that only restores servers, in order. */
export const listServerRestoreSections = ({
  stop,
  servers,
  check,
  start,
  outside,
}: NetworkPlan): (readonly [string, readonly Command[]])[] => [
  ['Stop the nodes that will be restored', stop],
  ['Restore each server into a new folder', servers?.restore ?? []],
  ['Compare all positions, before any node starts', [{ run: check, why: 'it must say that no component is ahead' }]],
  ['Let the servers archive again', servers?.archive ?? []],
  [
    'Start the nodes',
    [...describeStepsForOutsideMembers({ outside }).map((why) => ({ run: '# first', why })), ...start],
  ],
  ['Make new base backups, with which later restores begin', servers?.backup ?? []],
];

/** Formats a plan that only restores servers as a Markdown runbook. */
export const formatServersRunbook = (plan: NetworkPlan): string[] => [
  `# Restore of ${plan.network}`,
  '',
  `Planned at ${plan.createdAt}. Run the commands in this order.`,
  ...formatPartsSection(plan),
  ...formatSection('Before you begin', formatBullets(plan.cautions.map(describeCaution))),
  ...listServerRestoreSections(plan).flatMap(([title, steps], index) =>
    formatSection(`${index + 1}. ${title}`, steps.flatMap(formatStep)),
  ),
  ...formatSection('Afterwards', formatBullets(plan.waits.map(describeWait))),
  ...formatSection('If something goes wrong', formatBullets(SERVER_TROUBLESHOOTING)),
  ...formatSection('What is lost', formatBullets(plan.loses)),
];
