import type { PassedOver } from '../../../core/restore/choose-set.ts';
import type { RestorePlan } from '../../../core/restore/plan.ts';
import { findEarliestRestorePoint } from '../../../core/restore/points.ts';
import type { DrillRecord } from '../../../core/sets/drill.ts';
import type { OutsideMembers } from '../../../core/sets/outside-members.ts';
import type { NamesNow } from '../../../features/restore/apply/names-now.ts';
import type { OtherNode } from '../../../features/restore/plan/network/vault-nodes.ts';
import { formatAge, formatMilliseconds, formatTable } from '../../../features/shared/format.ts';
import { getSetLedger } from '../../../protocols/registry.ts';

import { commands, foreseenText, list, targetText } from './steps.ts';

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
