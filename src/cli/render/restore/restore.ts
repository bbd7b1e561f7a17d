import type { PassedOver } from '../../../core/restore/choose-set.ts';
import { isMissingRequiredObject, type LeftOut } from '../../../core/restore/left-out.ts';
import type { NetworkPlan } from '../../../core/restore/network-plan.ts';
import type { Command, RestorePlan, Target } from '../../../core/restore/plan.ts';
import { findEarliestRestorePoint } from '../../../core/restore/points.ts';
import type { TargetState } from '../../../core/restore/state.ts';
import type { DrillRecord } from '../../../core/sets/drill.ts';
import type { OutsideMembers } from '../../../core/sets/outside-members.ts';
import type { Artifact } from '../../../core/sets/receipts.ts';
import type { Applied } from '../../../features/restore/apply/apply.ts';
import type { NamesNow } from '../../../features/restore/apply/names-now.ts';
import type { Preview } from '../../../features/restore/apply/preview.ts';
import type { Undone } from '../../../features/restore/apply/undo.ts';
import type { OtherNode } from '../../../features/restore/plan/network/vault-nodes.ts';
import { formatAge, formatBytes, formatMilliseconds, formatTable } from '../../../features/shared/format.ts';
import { getSetLedger } from '../../../protocols/registry.ts';

export interface Planned {
  readonly plan: RestorePlan;
  /** The names that a restore would use now, by component; empty if the databases did not answer. */
  readonly names: ReadonlyMap<string, NamesNow>;
  readonly file: string;
  /** What does not fit with other nodes, if these stay as they are. */
  readonly misfits: readonly string[];
  /** The nodes that only the vault knows, with a sentence about each, and the members that nothing compares. */
  readonly network?: {
    readonly otherNodes: readonly OtherNode[];
    readonly aboutOthers: readonly string[];
    readonly outside: readonly OutsideMembers[];
  };
  readonly passedOver: readonly PassedOver[];
  /** The node's newest drill that passed: how long a restore takes. */
  readonly drill: DrillRecord | undefined;
  /** Was every byte of the set read? */
  readonly full: boolean;
  readonly now: Date;
  /** When the set becomes too old for a restore. ISO 8601, UTC. */
  readonly until: string;
  /** The commands that approve, carry out and check the plan. Nobody must approve it if `approve` is undefined. */
  readonly approve?: string;
  readonly apply: string;
  readonly preview: string;
}

export const planNouns = ({
  plan,
  file,
  misfits,
  network,
  passedOver,
  drill,
  full,
  approve,
  apply,
  until,
}: Planned): Record<string, unknown> => ({
  file,
  set: plan.set,
  manifest: plan.manifest,
  bytes: bytesProof(full),
  misfits,
  ...(network && { otherNodes: network.otherNodes, outside: network.outside }),
  passedOver,
  plan,
  ...(approve !== undefined && { approve }),
  apply,
  usableUntil: until,
  ...(drill && { drilled: { set: drill.set, at: drill.endedAt, rtoMilliseconds: drill.rtoMilliseconds } }),
});

const bytesProof = (full: boolean): string => (full ? 'proved' : 'not read; apply proves them while it restores');

/** Does the set hold dumps or snapshots? */
const hasDatabases = ({ components }: RestorePlan): boolean =>
  components.some(
    ({ target: { kind }, artifact }) => (kind !== 'file' && kind !== 'node') || artifact.content.startsWith('pg_dump'),
  );

export function planText({
  plan,
  names,
  file,
  misfits,
  network,
  passedOver,
  drill,
  full,
  now,
  until,
  approve,
  apply,
  preview,
}: Planned): string[] {
  const { set, sealedAt, manifest, accepted, components, deployment, loses, returns = [], after } = plan;
  const applies = components.some(({ target }) => target.kind !== 'file');
  const hasVolumes = components.some(({ target }) => target.kind === 'volume');
  const titles = TITLES[hasVolumes ? 'volumes' : hasDatabases(plan) ? 'stopped' : 'running'];
  const at = findEarliestRestorePoint(plan);
  return [
    at === undefined
      ? `Restore of ${plan.node} from ${set}, sealed ${sealedAt} (${formatAge(sealedAt, now)})`
      : `Restore of ${plan.node} to ${at} (${formatAge(at, now)}), by transaction logs`,
    ...formatTable([
      ['  vault', plan.vault],
      ...(at === undefined
        ? [
            ['  manifest', manifest],
            ['  bytes', bytesProof(full)],
          ]
        : [['  settings', `of the databases: from ${set}, sealed ${sealedAt} (${formatAge(sealedAt, now)})`]]),
      ['  usable until', until],
      ...(drill
        ? [['  takes', `${formatMilliseconds(drill.rtoMilliseconds)} in the drill of ${drill.set} at ${drill.endedAt}`]]
        : []),
      ...(drill && components.some(({ target }) => target.kind === 'node')
        ? [['', 'that is for reading the set: a drill touches no node, whose import can take hours']]
        : []),
      ...accepted.map(({ hazard, why }) => ['  accepted', `${hazard}: ${why}`]),
      ...passedOver.map(({ id, why }) => ['  skipped', `${id}: ${why.join('; ')}`]),
    ]),
    '',
    'It brings back:',
    ...components.flatMap(({ component, target, notes = [] }) => [
      `  - ${component}: ${targetText(target, names.get(component))}`,
      ...notes.map((note) => `    ${note}`),
    ]),
    ...list('Comes back by itself:', returns),
    ...list('It loses:', loses),
    ...list(misfitTitle(plan), misfits),
    ...list(OTHER_NODES, network?.aboutOthers ?? []),
    ...foreseenText(plan.foreseen ?? [], 'after'),
    ...foreseenText(plan.foreseen ?? [], 'before'),
    ...commands(titles.before, deployment.stop),
    ...(applies ? [...approval(approve), '', titles.apply, `  ${apply}`] : byHand(plan)),
    ...commands(titles.after, deployment.start),
    ...list('And afterwards:', after),
    '',
    `Written to ${file}. Nothing has been changed.`,
    ...(applies ? [`${titles.preview}, now or later: ${preview}`] : []),
  ];
}

export const APPROVE = 'Another person runs this first, under their own user name';

const approval = (approve: string | undefined): string[] =>
  approve === undefined ? [] : ['', `${APPROVE}:`, `  ${approve}`];

export const OTHER_NODES = 'Compared with the sets of other nodes in the vault, not with what these nodes have now:';

export const misfitTitle = ({ node }: RestorePlan): string =>
  `Do not apply this plan alone: the network would fork. Make one with \`ledgerhold restore plan --lost ${node}\`.`;

/** Databases are restored while the node stands still; other things are put back into a node that runs. */
const TITLES = {
  stopped: {
    before: 'First, stop the node:',
    apply: 'Then, when all of it has stopped:',
    after: 'Then start it:',
    preview: 'To check it against the databases',
  },
  volumes: {
    before: 'First, stop the node, and bring its volumes back:',
    apply: 'Then, while PostgreSQL runs without the node. This proves what the volumes have:',
    after: 'Then start it:',
    preview: 'To check it against the databases',
  },
  running: {
    before: 'First:',
    apply: 'Then, while the new node runs:',
    after: 'Then:',
    preview: 'To check the set',
  },
} as const;

/** The steps without a config: then the node's place is unknown. */
function byHand(plan: RestorePlan): string[] {
  const { network, node, vault, protocol } = plan;
  const place = `  network: ${network}, the vault ${vault}, and ${node}`;
  return hasDatabases(plan)
    ? [
        '',
        'Then get each file with the command above, and restore it as a superuser:',
        '`pg_restore --create --exit-on-error --dbname=postgres FILE`. This also creates the database, with its settings',
        'and permissions. If the server has a database of that name, rename it first.',
        'If you want `restore apply` to do that, write a config with `ledgerhold init`. Put in',
        `${place} with its databases.`,
        'Then make the plan again.',
      ]
    : [
        '',
        'Then get each file with the command above.',
        // Only a ledger that looks for the old node takes components while it runs.
        ...(getSetLedger(protocol).fence === undefined
          ? []
          : [
              `If you want \`restore apply\` to put them back, write a config with \`ledgerhold init --protocol ${protocol}\`. Put in`,
              `${place}.`,
              'Then make the plan again.',
            ]),
      ];
}

export function targetText(target: Target, now: NamesNow | undefined): string {
  switch (target.kind) {
    case 'file':
      return `as a file, by \`${target.how}\``;
    case 'node':
      return `into the node that runs at ${target.at}; what it has already stays`;
    case 'volume':
      return `database ${target.database} on ${target.server}, with its volume from the snapshot ${target.snapshot}`;
    case 'rds':
      if (target.log !== undefined) {
        return `as it was at ${target.log.to}, as ${target.beside}; ${target.log.source} does not change`;
      }
      return `snapshot ${target.snapshot.id} as ${target.beside}; ${target.snapshot.source} does not change`;
    case 'database': {
      const { beside, keptAs } = now ?? target;
      const old = keptAs === null ? 'there is no old one' : `the old one is kept as ${keptAs}`;
      return `database ${target.database} on ${target.server}; restored as ${beside}, ${old}`;
    }
  }
}

export const list = (title: string, lines: readonly string[]): string[] =>
  lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  - ${line}`)];

/** Commands to paste, each below its purpose. A step without a command is one line. */
export const commands = (title: string, steps: readonly Command[]): string[] =>
  steps.length === 0
    ? []
    : [
        '',
        title,
        ...steps.flatMap(({ run, why }) =>
          run.startsWith('#') ? [`  ${comment(`${run.slice(2)}: ${why}`)}`] : [`  ${comment(why)}`, `  ${run}`],
        ),
      ];

/** zsh runs a pasted comment as a command, so it must have no special characters. */
const comment = (text: string): string => `# ${text.replaceAll(';', ',').replaceAll(/[`'"$&|<>()\\]/g, '')}`;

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

export const FORESEEN = {
  before: 'Run this on the server first, as a superuser:',
  after:
    'Left out unless the configuration has `superuser` beside `url`. A superuser can also run it in the restored database:',
};

export const foreseenText = (foreseen: NonNullable<NetworkPlan['foreseen']>, when: 'before' | 'after'): string[] =>
  commands(
    FORESEEN[when],
    foreseen
      .filter((each) => each.when === when)
      .map(({ component, what, why, make }) => ({
        run: make.replaceAll('\n', '\n  '),
        why: `${component}: ${what}: ${why}`,
      })),
  );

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
