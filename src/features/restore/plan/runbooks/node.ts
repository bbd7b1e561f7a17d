import { describeTarget, getTargetForm, goesIntoRunningNode } from '../../../../core/restore/targets.ts';
import { type DrillRecord, splitCoverage } from '../../../../core/sets/drill.ts';
import { getStepLabel } from '../../../../core/sets/drill-step-labels.ts';
import { quoteShellPath } from '../../../../core/text/shell-quote.ts';
import type { BaseContext } from '../../../shared/context.ts';
import { formatMilliseconds } from '../../../shared/format.ts';
import { writeNewFile } from '../../../shared/system/new-file.ts';
import { formatForkWarning, OTHER_NODES_TITLE } from '../../shared/wording.ts';
import type { PlannedNode } from '../node/planned.ts';
import {
  formatBullets,
  formatCodeBlock,
  formatSection,
  formatStepSections,
  formatTableRow,
  joinRunbookLines,
} from './markdown.ts';

/** Writes a node's runbook next to its plan. Resolves to the name of the file. */
export async function writeNodeRunbook(ctx: BaseContext, planned: PlannedNode): Promise<string> {
  const { plan, file } = planned;
  const replacesDatabases = plan.components.some(({ target }) => getTargetForm(target).isUndoable);
  const undo = replacesDatabases
    ? ctx.formatCommand(['restore', 'apply', quoteShellPath(file), '--fenced', '--undo'])
    : undefined;
  const page = `${file.replace(/\.json$/, '')}.md`;
  await writeNewFile(ctx.resolvePath(page), joinRunbookLines(formatNodeRunbook(planned, undo)));
  return page;
}

/** Formats the restore of one node as a Markdown runbook. The command `undo` is absent if no database is replaced. */
export function formatNodeRunbook(planned: PlannedNode, undo?: string): string[] {
  const { plan, names, file, until, recoveryPoint, conflicts, drill } = planned;
  const { node, set, createdAt, components, loses, returns = [], after } = plan;
  const others = planned.otherNodes.map(({ advice }) => advice);
  const isIntoRunningNode = goesIntoRunningNode(plan);
  return [
    `# Restore of ${node}`,
    '',
    `From ${set}, the state of ${recoveryPoint}. Planned at ${createdAt}, usable until ${until}.`,
    ...planned.facts,
    `Run the commands in this order, from the folder with \`${file}\`.`,
    ...formatSection('Other nodes', others.length === 0 ? [] : [OTHER_NODES_TITLE, '', ...formatBullets(others)]),
    ...formatSection('Do not', [
      ...(conflicts.length === 0 ? [] : [formatForkWarning(plan), '', ...formatBullets(conflicts), '']),
      ...formatBullets(listDoNotWarnings(isIntoRunningNode, undo !== undefined)),
    ]),
    ...formatSection('How long it takes', [
      ...formatDrillTimes(drill),
      ...(isIntoRunningNode
        ? ['', 'A restore test only reads the backup, and touches no node. The node’s import can take hours.']
        : []),
    ]),
    ...formatSection('What comes back', [
      '| component | where |',
      '|---|---|',
      ...components.map(({ component, target }) =>
        formatTableRow(component, describeTarget(target, names.get(component))),
      ),
      ...returns.map((text) => formatTableRow('by itself', text)),
    ]),
    ...formatStepSections(planned.steps, planned.fetchConfig === undefined ? planned.run : undefined),
    ...formatSection('Afterwards', formatBullets(after)),
    ...formatSection('If it does not run well', [
      ...new Set(components.flatMap(({ target }) => getTargetForm(target).wayBack ?? [])),
      ...(undo === undefined
        ? []
        : ['Stop the node again, then go back to the old databases:', ...formatCodeBlock(undo)]),
    ]),
    ...formatSection('What is lost', formatBullets(loses)),
  ];
}

const listDoNotWarnings = (isIntoRunningNode: boolean, replacesDatabases: boolean): string[] => [
  ...(isIntoRunningNode
    ? []
    : ['Do not start the node before the restore has succeeded. A forked node looks healthy at first.']),
  'Do not start the old node again, nor a second copy: two nodes with the same keys can lose what the node owns.',
  'Do not change the file of the plan. If it no longer fits, make a new one.',
  ...(replacesDatabases ? ['Do not remove the old databases before the node runs well: they are the way back.'] : []),
];

function formatDrillTimes(drill: DrillRecord | undefined): string[] {
  if (drill === undefined)
    return [
      'No restore test has passed yet, so the time is not known. `ledgerhold restore test` measures it, and changes nothing.',
    ];
  const { set, endedAt, steps, rtoMilliseconds } = drill;
  return [
    `${formatMilliseconds(rtoMilliseconds)} in the last restore test that passed, of ${set} at ${endedAt}:`,
    '',
    '| step | time |',
    '|---|---|',
    ...splitCoverage(steps).steps.map(({ name, milliseconds }) =>
      formatTableRow(getStepLabel(name), formatMilliseconds(milliseconds)),
    ),
  ];
}
