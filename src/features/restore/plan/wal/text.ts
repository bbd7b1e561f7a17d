import { becomes, describeMembers, nameOf, SERVER_TROUBLE } from '../../../../cli/render/restore/lost-plan.ts';
import { section, step } from '../../../../cli/render/restore/runbook.ts';
import { commands, list } from '../../../../cli/render/restore/steps.ts';
import type { NetworkPlan } from '../../../../core/restore/network-plan.ts';
import type { Command } from '../../../../core/restore/plan.ts';
import { formatTable } from '../../../shared/format.ts';

/** The steps of a plan for servers, in order. */
const stepsOf = ({ stop, servers, check, start, outside }: NetworkPlan): (readonly [string, readonly Command[]])[] => [
  ['Stop the nodes that go back', stop],
  ['Restore each server into a new folder', servers?.restore ?? []],
  ['Compare all positions, before any node starts', [{ run: check, why: 'it must say that no component is ahead' }]],
  ['Let the servers archive again', servers?.archive ?? []],
  ['Start the nodes', [...describeMembers({ outside }).map((why) => ({ run: '# first', why })), ...start]],
  ['Make new base backups, with which later restores begin', servers?.backup ?? []],
];

export const serversText = (plan: NetworkPlan, folder: string): string[] => [
  `Restore of ${plan.network} by the logs that pgBackRest has archived`,
  ...formatTable(plan.parts.map((part) => [`  ${nameOf(part)}`, becomes(part)])),
  ...list('This is lost:', plan.loses),
  ...list('Before you begin:', formatCautions(plan)),
  ...stepsOf(plan).flatMap(([title, steps], index) => commands(`${index + 1}. ${title}:`, steps)),
  ...list('And afterwards:', afterwards(plan)),
  ...list('If something goes wrong:', SERVER_TROUBLE),
  '',
  `Written to ${folder}, with a runbook.md that has all of it. Nothing has been changed.`,
];

/** The plan as Markdown, for the person who restores at night. */
export const serversRunbook = (plan: NetworkPlan): string[] => [
  `# Restore of ${plan.network}`,
  '',
  `Planned at ${plan.createdAt}. Run the commands in this order.`,
  ...section('What each component becomes', [
    '| component | becomes |',
    '|---|---|',
    ...plan.parts.map((part) => `| ${nameOf(part)} | ${becomes(part)} |`),
  ]),
  ...section('Before you begin', items(formatCautions(plan))),
  ...stepsOf(plan).flatMap(([title, steps], index) => section(`${index + 1}. ${title}`, steps.flatMap(step))),
  ...section('Afterwards', items(afterwards(plan))),
  ...section('If something goes wrong', items(SERVER_TROUBLE)),
  ...section('What is lost', items(plan.loses)),
];

const items = (lines: readonly string[]): string[] => lines.map((line) => `- ${line}`);

const formatCautions = ({ cautions }: NetworkPlan): string[] =>
  cautions.map(({ about, text }) => (text.startsWith(about) ? text : `${about}: ${text}`));

const afterwards = ({ waits }: NetworkPlan): string[] => waits.map((wait) => `${nameOf(wait)}: ${wait.text}`);
