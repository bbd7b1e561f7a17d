import type { NetworkPlan } from '../../../core/restore/network-plan.ts';
import type { Command } from '../../../core/restore/plan.ts';
import { becomes, describeMembers, describeOtherNodes, nameOf, SERVER_TROUBLE } from './lost-plan.ts';
import { APPROVE, OTHER_NODES } from './plan.ts';
import { FORESEEN } from './steps.ts';

/** The plan as Markdown, for the person who restores at night. */
export function runbook(plan: NetworkPlan): string[] {
  const { network, createdAt, parts, restores, servers, stop, start, check, waits, cautions, loses, after } = plan;
  const lost = parts.filter((part) => part.lost).map(nameOf);
  return [
    `# Restore of ${network}`,
    '',
    `Lost: ${lost.join(', ')}. Planned at ${createdAt}. Run the commands in this order, from the folder in which the plan was made.`,
    ...section('Do not', [
      '- Do not start any node before step 3 has ended well: a forked network looks healthy at first.',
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
    ...section('What each component becomes', [
      '| component | becomes |',
      '|---|---|',
      ...parts.map((part) => `| ${nameOf(part)} | ${becomes(part)} |`),
    ]),
    ...section(
      'Other nodes',
      describeOtherNodes(plan).flatMap((text, index) => [...(index === 0 ? [OTHER_NODES, ''] : []), `- ${text}`]),
    ),
    ...section('1. Stop the nodes that go back', stop.flatMap(step)),
    ...section('2. Restore', [
      ...listStatements(plan, 'before'),
      ...(servers === undefined ? [] : [...servers.restore.flatMap(step), '']),
      ...restores.flatMap(({ node, set, sealedAt, to, usableUntil, approve, apply }) => [
        ...(approve === undefined ? [] : [`${APPROVE}:`, ...block(approve)]),
        `State of ${to ?? sealedAt}${usableUntil < createdAt ? '' : `, usable until ${usableUntil}`}:`,
        ...block(apply),
        `Expect: \`${node} is restored ${to === undefined ? `from ${set}.` : `to ${to}`}\``,
        '',
      ]),
      ...listStatements(plan, 'after'),
    ]),
    ...section('3. Compare all positions', [
      ...block(check),
      'Expect: `No component is ahead of what it reads from`. If not, start nothing: it says what is wrong.',
    ]),
    ...section('4. Start, in this order', [
      ...describeMembers(plan).map((text) => `- ${text}`),
      ...[...(servers?.archive ?? []), ...start].flatMap(step),
    ]),
    ...section('5. Afterwards', [
      ...(servers?.backup ?? []).flatMap(step),
      ...cautions
        .filter(({ kind }) => kind !== 'node')
        .map(({ about, text }) => `- ${text.startsWith(about) ? text : `${about}: ${text}`}`),
      ...waits.map((wait) => `- ${nameOf(wait)}: ${wait.text}`),
      ...after.map((text) => `- ${text}`),
      ...(waits.length === 0
        ? []
        : ['', 'This ends when commands can be submitted again:', ...block(`${check} --wait`)]),
    ]),
    ...section('If something goes wrong', servers === undefined ? [] : SERVER_TROUBLE.map((text) => `- ${text}`)),
    ...section(
      'What is lost',
      loses.map((text) => `- ${text}`),
    ),
  ];
}

/** SQL for a superuser. */
function listStatements({ foreseen = [] }: NetworkPlan, when: 'before' | 'after'): string[] {
  const lines = foreseen
    .filter((each) => each.when === when)
    .flatMap(({ component, what, why, make }) => [`- ${component}: ${what}: ${why}:`, ...block(make, 'sql')]);
  return lines.length === 0 ? [] : [FORESEEN[when], '', ...lines];
}

export const section = (title: string, lines: readonly string[]): string[] =>
  lines.length === 0 ? [] : ['', `## ${title}`, '', ...lines];

export const block = (command: string, language = 'sh'): string[] => ['', `\`\`\`${language}`, command, '```', ''];

/** A step that no command can do is a sentence. */
export const step = ({ run, why }: Command): string[] =>
  run.startsWith('# ') ? [`- ${run.slice(2)}: ${why}`] : [`- ${why}:`, ...block(run)];
