import type { DrillRecord } from '../../../core/sets/drill.ts';
import { formatMilliseconds } from '../../../features/shared/format.ts';
import { APPROVE, misfitTitle, type Planned } from './plan.ts';
import { block, section, step } from './runbook.ts';
import { targetText } from './steps.ts';

export interface NodeNight {
  readonly planned: Planned;
  /** Undoes the restore; undefined if it replaces no database. */
  readonly undo: string | undefined;
}

/** The restore of one node as Markdown, for the person who does it at night. */
export function nodeRunbook(night: NodeNight): string[] {
  const { planned, undo } = night;
  const { plan, names, file, until, misfits, drill } = planned;
  const { node, set, sealedAt, createdAt, components, deployment, loses, returns = [], after } = plan;
  const running = isInto(planned, 'node');
  const steps = [
    section(running ? 'Prepare' : 'Stop the node', deployment.stop.flatMap(step)),
    section('Run this on the server', byHand(planned, 'before')),
    ...(components.every(({ target }) => target.kind === 'file') ? [] : restoring(night)),
    section('Run this in the restored database', byHand(planned, 'after')),
    section(running ? 'Go on' : 'Start the node', deployment.start.flatMap(step)),
    section('Afterwards', points(after)),
  ].filter((lines) => lines.length > 0);
  return [
    `# Restore of ${node}`,
    '',
    `From ${set}, the state of ${sealedAt}. Planned at ${createdAt}, usable until ${until}.`,
    `Run the commands in this order, from the folder with \`${file}\`.`,
    ...section('Do not', [
      ...(misfits.length === 0 ? [] : [misfitTitle(plan), '', ...points(misfits), '']),
      ...points(dangers(running, undo !== undefined)),
    ]),
    ...section('How long it takes', [
      ...durationText(drill),
      ...(running ? ['', 'A drill only reads the set, and touches no node. The node’s import can take hours.'] : []),
    ]),
    ...section('What comes back', [
      '| component | where |',
      '|---|---|',
      ...components.map(({ component, target }) => `| ${component} | ${targetText(target, names.get(component))} |`),
      ...returns.map((text) => `| by itself | ${text} |`),
    ]),
    ...steps.flatMap((lines, index) => lines.map((line) => line.replace(/^## /, `## ${index + 1}. `))),
    ...section('If it does not run well', [
      ...(isInto(planned, 'rds') ? ['Stop the node again, and switch it back to the old endpoints.'] : []),
      ...(isInto(planned, 'volume')
        ? ['Stop the node again, and make a claim for the old PersistentVolume. The steps above have kept it.']
        : []),
      ...(undo === undefined ? [] : ['Stop the node again, then go back to the old databases:', ...block(undo)]),
    ]),
    ...section('What is lost', points(loses)),
  ];
}

const isInto = ({ plan }: Planned, kind: string): boolean => plan.components.some(({ target }) => target.kind === kind);

const points = (lines: readonly string[]): string[] => lines.map((line) => `- ${line}`);

const dangers = (running: boolean, replaces: boolean): string[] => [
  ...(running
    ? []
    : ['Do not start the node before the restore has ended well. A forked node looks healthy at first.']),
  'Do not start the old node again, nor a second copy: two nodes with the same keys can lose what the node owns.',
  'Do not change the file of the plan. If it no longer fits, make a new one.',
  ...(replaces ? ['Do not remove the old databases before the node runs well: they are the way back.'] : []),
];

/** SQL that only a superuser can run. */
const byHand = ({ plan: { foreseen = [] } }: Planned, when: 'before' | 'after'): string[] =>
  foreseen
    .filter((each) => each.when === when)
    .flatMap(({ component, why, make }) => [`- ${component}: ${why}:`, ...block(make)]);

/** The steps around `restore apply`. */
const restoring = ({ planned }: NodeNight): string[][] => [
  section('Check', [
    ...block(planned.preview),
    `Expect: \`${planned.plan.set} is sound\`, and no line with \`in use by\`.`,
  ]),
  section('Let somebody approve it', planned.approve === undefined ? [] : [`${APPROVE}:`, ...block(planned.approve)]),
  section('Restore', [
    ...block(planned.apply),
    `Expect: \`${planned.plan.node} is restored from ${planned.plan.set}\`. If it ends with another exit code than 0:`,
    '',
    '| code | do |',
    '|---|---|',
    '| 1 | Do not start the node. Do what the message says: the set is damaged, or the database lacks something |',
    '| 3 | Do not start the node before you have checked what the message names |',
    '| 4 | Something did not answer. Run the same command again: it continues |',
    '| 5 | It was refused, and says why: often a program is still connected. Stop it, and run the same command again |',
  ]),
  section(
    'Switch the node to the new endpoints',
    isInto(planned, 'rds') ? ['`restore apply` has printed them. The old instances have not changed.'] : [],
  ),
];

function durationText(drill: DrillRecord | undefined): string[] {
  if (drill === undefined)
    return ['No drill has passed yet, so nobody knows. `ledgerhold drill` measures it, and changes nothing.'];
  const { set, endedAt, steps, rtoMilliseconds } = drill;
  return [
    `${formatMilliseconds(rtoMilliseconds)} in the last drill that passed, of ${set} at ${endedAt}:`,
    '',
    '| step | time |',
    '|---|---|',
    ...steps.map(({ name, milliseconds }) => `| ${name} | ${formatMilliseconds(milliseconds)} |`),
  ];
}
