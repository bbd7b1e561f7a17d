import { RPO_FACTOR } from '../../../core/alarms/alarms.ts';
import { describeRestoreEntry } from '../../../core/restore/restore-log.ts';
import { getAgeWarning, type SetAge } from '../../../core/restore/set-age.ts';
import { describeTakeover } from '../../../core/restore/takeover.ts';
import { type DrillRecord, findDecidingStep, listUnopenedComponents } from '../../../core/sets/drill.ts';
import type { Lease } from '../../../core/sets/manifest.ts';
import type { InProgress } from '../../../features/backup/in-progress.ts';
import type { Standing } from '../../../features/backup/standing.ts';
import type { Removable } from '../../../features/restore/plan/left-databases.ts';
import { formatAge, formatSeconds, formatTable } from '../../../features/shared/format.ts';
import type { Holder } from '../../../protocols/fence.ts';
import { leftRows } from '../restore/left-databases.ts';
import { identitiesNoun, identitiesRows } from './identities.ts';

export interface NodeStatus extends Standing {
  readonly everySeconds: number;
  readonly enabled: boolean;
  readonly configuredAt: Date;
  readonly inProgress: InProgress | undefined;
  /** The age of the newest set. */
  readonly age?: SetAge | undefined;
  /** An upgrade of the network's synchronizer since the newest set. */
  readonly upgraded?: string | undefined;
  /** By component: seconds that its transaction log in RDS is behind, or why RDS did not answer. */
  readonly logs?: { readonly answer: Readonly<Record<string, number>>; readonly unasked?: string };
  /** Why Step Functions did not answer. */
  readonly unasked?: string;
  /** Databases that restores have left on its servers, or why the servers did not answer. */
  readonly left: { readonly answer: readonly Removable[]; readonly unasked?: string };
  /** Nodes that have the same keys, where there are several. */
  readonly holders?: readonly Holder[];
}

/** When a node's newest set or history was sealed, and how often it is due. */
export interface Due {
  readonly everySeconds: number;
  readonly enabled: boolean;
  readonly last: { readonly value: { readonly sealedAt: string } } | undefined;
  /** Of a chain: the time up to which its history has every block. It counts instead of the time of the seal. */
  readonly recoveryPoint?: string | undefined;
  readonly lastFailure: Lease | undefined;
  /** When the config was changed: the node may be new. */
  readonly configuredAt: Date;
}

/** Is the newest set too old, by the limit of the alarm? */
export function overdue(
  { last, recoveryPoint, lastFailure, configuredAt, everySeconds, enabled }: Due,
  now: Date,
): boolean {
  if (!enabled) return false;
  if (last === undefined && lastFailure !== undefined) return true;
  const since = last === undefined ? configuredAt.getTime() : Date.parse(recoveryPoint ?? last.value.sealedAt);
  return (now.getTime() - since) / 1000 > everySeconds * RPO_FACTOR;
}

/** `, OVERDUE: DiskTooFull`, or nothing. */
export function overdueText(due: Due, now: Date): string {
  if (!overdue(due, now)) return '';
  const why = due.lastFailure?.error?.name;
  return why === undefined ? ', OVERDUE' : `, OVERDUE: ${why}`;
}

export function statusNouns(node: NodeStatus, now: Date): object {
  const { last, capturedAt, running, failed, drill, damaged, inProgress, unasked } = node;
  const ages = Object.entries(capturedAt).map(([component, at]) => [component, secondsSince(at, now)]);
  return {
    node: node.node,
    enabled: node.enabled,
    everySeconds: node.everySeconds,
    kept: node.kept,
    overdue: overdue(node, now),
    last:
      last === undefined
        ? null
        : {
            set: `${last.value.node}/${last.value.seq}`,
            slot: last.value.slot,
            sealedAt: last.value.sealedAt,
            verdict: last.value.verdict.status,
            ...identitiesNoun(last.value),
            ...(node.age && { age: node.age }),
            ...(node.upgraded !== undefined && { upgraded: node.upgraded }),
          },
    rpoSeconds: Object.fromEntries(ages),
    ...(node.logs && { rpoByLogSeconds: node.logs.unasked === undefined ? node.logs.answer : null }),
    inProgress: inProgress ?? null,
    ...(unasked !== undefined && { unasked }),
    leftDatabases: node.left.unasked === undefined ? node.left.answer : null,
    running: running.map(({ slot, fence, holder, at }) => ({ slot, fence, holder, at })),
    failed:
      failed === undefined ? null : { slot: failed.slot, fence: failed.fence, at: failed.at, error: failed.error },
    drill: drill === undefined ? null : { ...drill, notOpened: listUnopenedComponents(drill) },
    ...(node.laterDrill && { laterDrill: node.laterDrill }),
    ...(node.takeover && { takeover: node.takeover }),
    ...(node.holders && { holders: node.holders }),
    ...(node.restored && { restored: node.restored }),
    damaged: damaged.map(({ about, code, text }) => ({ key: about, code, text })),
  };
}

export function statusText(network: string, url: string, nodes: readonly NodeStatus[], now: Date): string[] {
  return [`${network}, in ${url}`, ...nodes.flatMap((node) => ['', ...nodeText(node, now)])];
}

function nodeText(node: NodeStatus, now: Date): string[] {
  const { last, capturedAt, everySeconds } = node;
  const every = node.enabled ? `every ${formatSeconds(everySeconds)}` : 'not enabled';
  const late = overdueText(node, now);
  const rows =
    last === undefined
      ? [['last set', `none yet${late}`]]
      : [
          ['last set', `${node.node}/${last.value.seq}, ${formatAge(last.value.sealedAt, now)}${late}`],
          ['attested', `order ${last.value.verdict.status}`],
          ...warningRows(node),
          ...identitiesRows(last.value),
          ...Object.entries(capturedAt).map(([component, at]) => [
            `RPO ${component}`,
            `${formatSeconds(secondsSince(at, now))}${byLog(node, component)}`,
          ]),
          ...(node.logs?.unasked === undefined ? [] : [['RPO by log', `unknown: ${node.logs.unasked}`]]),
          ['sets kept', String(node.kept)],
        ];
  return [
    `${node.node}  ${every}`,
    ...formatTable([...rows, ...eventRows(node, now)].map(([a = '', b = '']) => [`  ${a}`, b])),
  ];
}

function byLog({ logs }: NodeStatus, component: string): string {
  const behind = logs?.answer[component];
  return behind === undefined ? '' : ` by sets, ${formatSeconds(behind)} by its log`;
}

/** Warnings about the newest set. */
function warningRows({ age, upgraded }: NodeStatus): string[][] {
  const old = age && getAgeWarning(age);
  return [...(old === undefined ? [] : [['age', old]]), ...(upgraded === undefined ? [] : [['upgraded', upgraded]])];
}

function eventRows(
  {
    running,
    failed,
    drill,
    laterDrill,
    damaged,
    inProgress,
    unasked,
    left,
    takeover,
    restored,
    holders = [],
  }: NodeStatus,
  now: Date,
): string[][] {
  return [
    ...damaged.map(({ level, text }) => [level === 'violation' ? 'DAMAGED' : 'unreadable', text]),
    ...(inProgress === undefined
      ? []
      : [['in progress', `${inProgress.run}, since ${formatAge(inProgress.since, now)}: ${inProgress.step}`]]),
    ...(unasked === undefined ? [] : [['unasked', `${unasked}; running work is known only from the vault`]]),
    ...running.map(({ slot, fence, holder, at }) => [
      'running',
      `slot ${slot}, attempt ${fence}, last sign of life ${formatAge(at, now)}, ${holder}`,
    ]),
    ...(failed === undefined
      ? []
      : [
          [
            'failed',
            `slot ${failed.slot}, ${formatAge(failed.at, now)}: ${failed.error?.name}: ${failed.error?.message}`,
          ],
        ]),
    ...(takeover === undefined ? [] : [['may send', describeTakeover(takeover)]]),
    ...(holders.length === 0 ? [] : [['senders', holdersText(holders)]]),
    ...(restored === undefined ? [] : [['restored', describeRestoreEntry(restored)]]),
    ...leftRows(left.answer),
    ...(left.unasked === undefined ? [] : [['left over', `unknown: ${left.unasked}`]]),
    [
      'drill',
      drill === undefined ? 'never; `ledgerhold drill` measures how long a restore takes' : drillText(drill, now),
    ],
    ...(laterDrill === undefined ? [] : [['later drill', drillText(laterDrill, now)]]),
  ];
}

/** Who may send, of nodes with the same keys. */
function holdersText(holders: readonly Holder[]): string {
  const text = holders.map(({ at, state }) => `${at} ${HOLDER_STATES[state]}`).join(', ');
  const isTwice = holders.filter(({ state }) => state === 'active').length > 1;
  return isTwice ? `BOTH CAN SPEND THE SAME ASSETS: ${text}; pause one of them` : text;
}

const HOLDER_STATES = { active: 'may send', paused: 'is paused', unknown: 'cannot be asked' } as const;

/** Why it did not pass, or how long the recovery took, and what it has not opened. */
export function drillText(drill: DrillRecord, now: Date): string {
  const { set, outcome, endedAt, rtoMilliseconds, steps } = drill;
  const ended = `${outcome}, ${set}, ${formatAge(endedAt, now)}`;
  if (outcome !== 'passed') {
    const { name = 'no step', text = '' } = findDecidingStep(steps) ?? {};
    return `${ended}: ${name}: ${text}`;
  }
  const took =
    rtoMilliseconds === 0 ? 'nothing was restored' : `recovery took ${formatSeconds(rtoMilliseconds / 1000)}`;
  const closed = listUnopenedComponents(drill);
  return [ended, took, ...(closed.length === 0 ? [] : [`not opened: ${closed.join(' and ')}`])].join(', ');
}

export const secondsSince = (instant: string, now: Date): number =>
  Math.round((now.getTime() - Date.parse(instant)) / 1000);
