import { isMissingRequiredObject, type LeftOut } from '../../../core/restore/left-out.ts';
import type { Command, RestorePlan } from '../../../core/restore/plan.ts';
import type { TargetState } from '../../../core/restore/state.ts';
import type { Artifact } from '../../../core/sets/receipts.ts';
import type { Applied } from '../../../features/restore/apply/apply.ts';
import type { Preview } from '../../../features/restore/apply/preview.ts';
import type { Undone } from '../../../features/restore/apply/undo.ts';
import { formatBytes } from '../../../features/shared/format.ts';

import { commands, list } from './steps.ts';

export function previewText(plan: RestorePlan, previews: readonly Preview[]): string[] {
  const free = previews.every(({ visitors }) => visitors.length === 0);
  return [
    `${plan.set} is sound. Nothing has been changed.`,
    ...previews.flatMap(({ component, state, visitors, leftOut, bytes, doubts }) => [
      `  ${component}: ${stateText(state)}`,
      ...visitors.map((visitor) => `    in use by ${visitor}`),
      ...(bytes === 0 ? [] : [`    needs up to ${formatBytes(bytes)} of the server's disk`]),
      ...listedText('could fail', doubts),
      ...(leftOut === null ? ['    with --identity this also shows what would be left out'] : leftOutText(leftOut)),
    ]),
    free ? 'The databases have no connections.' : 'Stop these connections before you apply the plan.',
  ];
}

function stateText(state: TargetState): string {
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

/** The commands after a restore. */
export interface Afterwards {
  /** Undefined if the plan also restored snapshots. */
  readonly undo?: string;
  /** Removes the old databases; undefined if there are none. */
  readonly remove?: string;
}

export function appliedText(
  { node, set, deployment, after, partOf }: RestorePlan,
  applied: readonly Applied[],
  { undo, remove }: Afterwards,
): string[] {
  const needed = applied.some(({ leftOut }) => isMissingRequiredObject(leftOut));
  const [since = ''] = applied.map(({ inPlaceSince }) => inPlaceSince ?? '').toSorted();
  const before = [
    `${node} was already restored from ${set}, at ${since}. Nothing was changed now.`,
    'To restore it again, make a new plan: `ledgerhold restore plan`.',
  ];
  return [
    ...(since === '' ? [`${node} is restored from ${set}${needed ? ', but not complete' : ''}.`] : before),
    ...(needed ? ['Before you start it, run the SQL below as a superuser, in the database above it.'] : []),
    ...applied.flatMap(({ component, database, keptAs, lost, leftOut }) => [
      keptAs === null ? `  ${component}: ${database}` : `  ${component}: ${database}; the old one is ${keptAs}`,
      ...lost
        .filter((setting) => !leftOut.some(({ what }) => what.endsWith(` setting ${setting}`)))
        .map((setting) => `    not copied: its setting ${setting}; only a superuser can make it`),
      ...leftOutText(leftOut),
    ]),
    ...(partOf === undefined
      ? [
          ...commands(needed ? 'When that is done, start it:' : 'Now start it:', deployment.start),
          ...list('And afterwards:', after),
          ...commands('If it does not run well, stop it again. Then:', one(undo, 'go back to the old databases')),
        ]
      : [
          '',
          `Do not start it yet. First run every restore of ${partOf}, and then its \`restore check\`.`,
          ...commands('To go back, stop all nodes, and undo every restore of that plan:', one(undo, 'undo this one')),
        ]),
    ...commands('When it runs well:', one(remove, 'remove the old databases; after that you cannot go back')),
  ];
}

/** Most lines of a statement that are shown. `--json` has all of it. */
const SQL_LINES = 8;

/** What differs from the captured database, with the SQL that corrects it. */
export const leftOutText = (leftOut: readonly LeftOut[]): string[] => listedText('left out', leftOut);

/** Lines for each, with the statement under it. */
const listedText = (title: string, all: readonly LeftOut[]): string[] =>
  all.flatMap(({ what, why, make }) => {
    const lines = make.split('\n');
    const more = lines.length > SQL_LINES ? [`… and ${lines.length - SQL_LINES} more lines, with --json`] : [];
    return [`    ${title}: ${what}: ${why}`, ...[...lines.slice(0, SQL_LINES), ...more].map((line) => `      ${line}`)];
  });

const one = (run: string | undefined, why: string): Command[] => (run === undefined ? [] : [{ run, why }]);

const OUTCOMES = {
  back: 'the old database is back',
  'set-aside': 'not in place any more; there was no old database',
  dropped: 'the restored database is removed',
  untouched: 'not changed: this plan has put nothing in place, or the old database was removed since',
};

/** `forks`: what does not fit now. */
export function undoneText(
  { set, partOf }: RestorePlan,
  undone: readonly Undone[],
  forks: readonly string[],
): string[] {
  const others = partOf === undefined ? 'the later restores of other nodes' : `every other restore of ${partOf}`;
  return [
    undone.every(({ outcome }) => outcome === 'untouched')
      ? `There is nothing to undo of the restore from ${set}.`
      : `The restore from ${set} is undone.`,
    ...undone.map(({ component, outcome, keptAs }) => {
      const kept = keptAs === null ? '' : `; the restored one is kept as ${keptAs}`;
      return `  ${component}: ${OUTCOMES[outcome]}${kept}`;
    }),
    ...list(`Do not start it yet: the network would fork. First undo ${others} too.`, forks),
  ];
}

export function onlyText(
  set: string,
  component: string,
  file: string,
  { plain, content }: Artifact,
  isUnpacked: boolean,
): string[] {
  return [
    `${isUnpacked ? 'Unpacked' : 'Wrote'} ${component} of ${set} to ${file}: ${formatBytes(plain.size)}, ${content}.`,
    'It is no longer encrypted, and may contain private keys: keep it only where its node needs it.',
  ];
}
