import { isDatabaseSetting, type LeftOut } from '#core/restore/left-out.ts';
import type { Command, RestorePlan } from '#core/restore/plan.ts';
import type { TargetState } from '#core/restore/state.ts';
import { type Comparison, describeComparison } from '#core/sets/comparison.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { ApplyResult, DatabasesPreviewed, UndoPreviewed } from '#features/restore/contracts/results.ts';
import type { RestoredDatabase, UndoneDatabase } from '#features/restore/shared/outcomes.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatBulletSectionIfAny, formatCommandSectionIfAny } from './steps.ts';

export const formatSetValidNothingChangedLine = ({ set }: RestorePlan): string =>
  `${set} is valid. Nothing has been changed.`;

export function formatDatabaseRestoreDryRun({
  plan,
  databases,
}: Pick<DatabasesPreviewed, 'plan' | 'databases'>): string[] {
  const isUnused = databases.every(({ visitors }) => visitors.length === 0);
  return [
    formatSetValidNothingChangedLine(plan),
    ...databases.flatMap(({ component, state, visitors, leftOut, bytes, doubts }) => [
      `  ${component}: ${describeNextRestoreAction(state)}`,
      ...visitors.map((client) => `    in use by ${client}`),
      ...(bytes === 0 ? [] : [`    needs up to ${formatBytes(bytes)} of the server's disk`]),
      ...formatProblemsWithFixSql('could fail', doubts),
      ...(leftOut === null
        ? ['    with --identity this also shows what would be left out']
        : formatProblemsWithFixSql('left out', leftOut)),
    ]),
    isUnused ? 'No program is connected to the databases.' : 'Stop these connections before you apply the plan.',
  ];
}

function describeNextRestoreAction(state: TargetState): string {
  switch (state.next) {
    case 'restore':
      return state.beside === 'free' ? 'will be restored' : 'will be restored again, in place of an unfinished restore';
    case 'switch':
      return 'restored and checked; only the names will be changed';
    case 'nothing':
      return 'in place already; to restore it again, make a new plan';
    case 'stop':
      return `cannot continue: there is a database ${state.taken}, and ${state.why}`;
  }
}

interface RestoredView {
  readonly status: ApplyResult['status'];
  readonly plan: RestorePlan;
  readonly databases: readonly RestoredDatabase[];
  /** The command that undoes the restore. Absent if the plan also restored snapshots, or only volumes. */
  readonly undoCommand?: string;
  readonly removeCommand?: string | undefined;
}

export function renderRestoredDatabases(
  { status, plan, databases, undoCommand, removeCommand }: RestoredView,
  render: RenderAdvice,
): string[] {
  const { node, set, deployment, after, partOf } = plan;
  const isIncomplete = status === 'incomplete';
  const [since = ''] = databases.map(({ inPlaceSince }) => inPlaceSince ?? '').toSorted();
  const alreadyRestored = [
    `${node} was already restored from ${set}, at ${since}. Nothing was changed now.`,
    render('To restore it again, make a new plan: `ledgerhold restore plan`.'),
  ];
  return [
    ...(since === ''
      ? [`${node} is restored from ${set}${isIncomplete ? ', but not complete' : ''}.`]
      : alreadyRestored),
    ...(isIncomplete ? ['Before you start it, run the SQL below as a superuser, in the database above it.'] : []),
    ...databases.flatMap(({ component, database, keptAs, compared, lost, leftOut }) => [
      `  ${component}: restored into database ${database}${keptAs === null ? '' : `; the old one is kept as ${keptAs}`}`,
      ...formatComparison(compared),
      ...lost
        .filter((setting) => !leftOut.some((each) => isDatabaseSetting(each, setting)))
        .map((setting) => `    not copied: its setting ${setting}; only a superuser can make it`),
      ...formatProblemsWithFixSql('left out', leftOut),
    ]),
    ...(partOf === undefined
      ? [
          ...formatCommandSectionIfAny(
            isIncomplete ? 'When that is done, start it:' : 'Now start it:',
            deployment.start,
          ),
          ...formatBulletSectionIfAny('And afterwards:', after.map(render)),
          ...formatCommandSectionIfAny(
            'If it does not run well, stop it again. Then:',
            toCommandListIfDefined(
              undoCommand,
              'go back to the old databases; --fenced confirms that the node is stopped',
            ),
          ),
        ]
      : [
          '',
          `Do not start it yet. First run every restore of ${partOf}, and then its \`restore check\`.`,
          ...formatCommandSectionIfAny(
            'To go back, stop all nodes, and undo every restore of that plan:',
            toCommandListIfDefined(undoCommand, 'undo this one'),
          ),
        ]),
    ...formatCommandSectionIfAny(
      'When it runs well:',
      toCommandListIfDefined(removeCommand, 'remove the old databases; after that you cannot go back'),
    ),
  ];
}

function formatComparison(compared: Comparison | undefined): string[] {
  const matches = compared && describeComparison(compared);
  return matches === undefined ? [] : [`    ${matches}`];
}

/** Longer SQL statements are cut off. `--json` has them in full. */
const MAX_SQL_LINES = 8;

/** What differs from the captured database or could fail, with the SQL that corrects it. */
const formatProblemsWithFixSql = (title: string, problems: readonly LeftOut[]): string[] =>
  problems.flatMap(({ what, why, make }) => {
    const lines = make.split('\n');
    const more =
      lines.length > MAX_SQL_LINES
        ? [`… and ${formatCount(lines.length - MAX_SQL_LINES, 'more line')}, with --json`]
        : [];
    return [
      `    ${title}: ${what}: ${why}`,
      ...[...lines.slice(0, MAX_SQL_LINES), ...more].map((line) => `      ${line}`),
    ];
  });

const toCommandListIfDefined = (commandLine: string | undefined, purpose: string): Command[] =>
  commandLine === undefined ? [] : [{ run: commandLine, why: purpose }];

const OUTCOMES = {
  back: 'the old database is back',
  'set-aside': 'not in place any more; there was no old database',
  dropped: 'the restored database is removed',
  untouched: 'not changed: this plan has put nothing in place, or the old database was removed since',
};

const PREVIEWED_OUTCOMES = {
  ...OUTCOMES,
  back: 'the old database will get its name back',
  'set-aside': 'will not be in place any more; there was no old database',
  dropped: 'the restored database, which was never in use, will be removed',
};

export const formatUndoDryRun = ({ plan, copies, databases }: UndoPreviewed): string[] => [
  copies.length === 0 && databases.every(({ outcome }) => outcome === 'untouched')
    ? `There is nothing to undo for the restore from ${plan.set}.`
    : `The restore from ${plan.set} can be undone. Nothing has been changed.`,
  ...copies.map(
    ({ component, identifier, old }) => `  ${component}: will go back to ${old}, in place of ${identifier}`,
  ),
  ...databases.flatMap(({ component, outcome, keptAs, visitors }) => [
    `  ${component}: ${PREVIEWED_OUTCOMES[outcome]}${keptAs === null ? '' : `; the restored one will be kept as ${keptAs}`}`,
    ...visitors.map((client) => `    in use by ${client}`),
  ]),
  ...(databases.some(({ visitors }) => visitors.length > 0) ? ['Stop these connections before you undo it.'] : []),
];

/** Reports what undoing a restore did to each database, and any conflicts with other nodes that the undo caused. */
export function renderUndoneDatabases(
  { set, partOf }: RestorePlan,
  undone: readonly UndoneDatabase[],
  conflictsWithOtherNodes: readonly string[],
): string[] {
  const others = partOf === undefined ? 'the later restores of other nodes' : `every other restore of ${partOf}`;
  return [
    undone.every(({ outcome }) => outcome === 'untouched')
      ? `There is nothing to undo for the restore from ${set}.`
      : `The restore from ${set} is undone.`,
    ...undone.map(({ component, outcome, keptAs }) => {
      const kept = keptAs === null ? '' : `; the restored one is kept as ${keptAs}`;
      return `  ${component}: ${OUTCOMES[outcome]}${kept}`;
    }),
    ...formatBulletSectionIfAny(
      `Do not start it yet: the network would fork. First undo ${others} too.`,
      conflictsWithOtherNodes,
    ),
  ];
}
