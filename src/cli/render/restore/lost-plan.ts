import type { NetworkPlan } from '../../../core/restore/network-plan.ts';
import { describeOutsideMembers } from '../../../core/sets/outside-members.ts';
import { formatAge, formatTable } from '../../../features/shared/format.ts';
import { APPROVE, OTHER_NODES } from './plan.ts';
import { commands, foreseenText, list } from './steps.ts';

type PlannedPart = NetworkPlan['parts'][number];

/** `folder`: where the plans were written; undefined if nothing was. */
export function lostPlanText(plan: NetworkPlan, folder: string | undefined, now: Date): string[] {
  const { network, parts, restores, servers, stop, start, check, waits, cautions, foreseen = [] } = plan;
  const repairs = parts.flatMap((part) => (part.choice.kind === 'repair' ? [{ ...part, how: part.choice.how }] : []));
  const lost = parts.filter((part) => part.lost).map(nameOf);
  const approvals = restores.flatMap(({ approve }) => approve ?? []);
  const afterwards = [
    ...cautions
      .filter(({ kind }) => kind !== 'node')
      .map(({ about, text }) => (text.startsWith(about) ? text : `${about}: ${text}`)),
    ...waits.map((wait) => `${nameOf(wait)}: ${wait.text}`),
  ];
  return [
    `The network ${network} has lost ${lost.join(', ')}`,
    ...formatTable(parts.map((part) => [`  ${nameOf(part)}`, becomes(part)])),
    ...rejectedText(parts),
    ...list(
      'No set fits for these. What remains:',
      repairs.map(({ how, ...part }) => `${nameOf(part)}: ${how}`),
    ),
    ...(folder === undefined
      ? ['', 'Nothing was written. To restore the others all the same, add --with-repairs.']
      : [
          ...list(OTHER_NODES, describeOtherNodes(plan)),
          ...commands('First, stop the nodes that go back:', stop),
          ...foreseenText(foreseen, 'before'),
          ...(approvals.length === 0 ? [] : ['', `${APPROVE}:`, ...approvals.map((run) => `  ${run}`)]),
          ...commands('Then restore each server into a new folder:', servers?.restore ?? []),
          ...(restores.length === 0
            ? []
            : ['', `Then restore${servers === undefined ? '' : ' the others'}, one after the other:`]),
          ...restores.flatMap(({ node, set, sealedAt, to, components, apply }) => [
            `  # ${to === undefined ? `${set}, ${formatAge(sealedAt, now)}` : `${node} at ${to}, by its log`}: ${components.join(' ')}`,
            `  ${apply}`,
          ]),
          ...foreseenText(foreseen, 'after'),
          '',
          'Before you start anything, compare all positions:',
          `  ${check}`,
          ...list(`${OUTSIDE_MEMBERS}:`, describeMembers(plan)),
          ...commands('Then let the servers archive again:', servers?.archive ?? []),
          ...commands('Then start them, in this order:', start),
          ...commands('When they run, make new base backups:', servers?.backup ?? []),
          ...list('And afterwards:', afterwards),
          ...(waits.length === 0 ? [] : ['`restore check` shows how far these waits are.']),
          ...list('If something goes wrong:', servers === undefined ? [] : SERVER_TROUBLE),
          '',
          `Written to ${folder}, with a runbook.md that has all of it. Nothing has been changed.`,
        ]),
  ];
}

export const OUTSIDE_MEMBERS = 'See to the members that are not in the config';

export const describeMembers = ({ outside = [] }: { readonly outside?: Readonly<NetworkPlan['outside']> }): string[] =>
  outside.flatMap(describeOutsideMembers);

export const describeOtherNodes = ({ cautions }: NetworkPlan): string[] =>
  cautions.filter(({ kind }) => kind === 'node').map(({ text }) => text);

/** What can happen to a server that comes back by its archived log. */
export const SERVER_TROUBLE = [
  'PostgreSQL ends with “recovery ended before configured recovery target was reached”: its archive lacks a later commit. Plan again with an earlier --at.',
  'To go back, stop the nodes and PostgreSQL, and start it with the old data folder.',
];

export const nameOf = ({ node, component }: Pick<PlannedPart, 'node' | 'component'>): string => `${node}/${component}`;

export function becomes({ lost, choice }: PlannedPart): string {
  if (choice.kind === 'stay') return 'stays as it is';
  if (choice.kind === 'repair') return 'needs a repair';
  if (choice.kind === 'time') return `${lost ? 'comes back' : 'survives, but goes back'} to ${choice.at}, by its log`;
  return lost ? `comes back from ${choice.set}` : `survives, but goes back to ${choice.set}`;
}

function stateText(choice: PlannedPart['rejected'][number]['choice']): string {
  if (choice.kind === 'stay') return 'as it is';
  return choice.kind === 'time' ? `at ${choice.at}` : `from ${choice.set}`;
}

/** Most reasons that are shown for a part. The plan has all. */
const REASONS = 3;

function rejectedText(parts: readonly PlannedPart[]): string[] {
  const lines = parts.flatMap((part) => {
    const reasons = part.rejected.map(({ choice, why }) => {
      return `${nameOf(part)} ${stateText(choice)}: ${why}`;
    });
    const more = reasons.length - REASONS;
    return more > 0 ? [...reasons.slice(0, REASONS), `${nameOf(part)}: ${more} more, in the plan`] : reasons;
  });
  return list('Not chosen:', lines);
}
