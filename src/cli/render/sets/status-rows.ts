import type { Recovery } from '#core/checks/findings.ts';
import { type DrillRecord, describeDecidingStep, listUnopenedComponents } from '#core/sets/drill.ts';
import type { Lease } from '#core/sets/manifest.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import { formatSeconds, formatTable, formatTimeAgo } from '#features/shared/format.ts';
import type { NodeStatus } from '#features/status/network/node-status.ts';
import type { RenderAdvice } from '../../command.ts';
import {
  formatConfirmations,
  formatNextRun,
  formatReadBack,
  formatRecovery,
  formatState,
  formatTimeUntil,
} from '../assessment.ts';

/** A label and its text. A row without text is left out. */
export type StatusRow = readonly (string | undefined)[];

export const formatRowsThatHaveText = (rows: readonly StatusRow[]): string[] =>
  formatTable(rows.flatMap(([label, text]) => (text === undefined ? [] : [[`  ${label}`, text]])));

export const formatSchedule = ({ enabled, everySeconds }: Pick<NodeStatus, 'enabled' | 'everySeconds'>): string =>
  enabled ? `every ${formatSeconds(everySeconds)}` : 'not enabled';

interface Timeliness extends Pick<NodeStatus, 'overdue' | 'lastFailure' | 'recovery'> {
  readonly last: { readonly value: { readonly sealedAt: string } } | undefined;
}

/** `, OVERDUE`, or an empty string. A backup that is on time but unusable is not overdue: `recovery.reason` names its fault. */
export function formatOverdueSuffix({ overdue, lastFailure, recovery, last }: Timeliness, now: Date): string {
  const { reason, maxLossSeconds = Infinity } = recovery ?? {};
  const isOnTime = last !== undefined && getAgeSeconds(last.value.sealedAt, now) <= maxLossSeconds;
  if (!overdue || (isOnTime && reason !== undefined)) return '';

  return lastFailure === undefined ? ', OVERDUE' : ', OVERDUE: the last run failed';
}

export const formatActiveRun = ({ slot, fence, at }: Lease, now: Date): string =>
  `backup for ${slot}, attempt ${fence}, last heartbeat ${formatTimeAgo(at, now)}`;

/** Without `isVerbose`, the cause is left to the findings. */
export const formatFailedRun = ({ slot, at, error }: Lease, now: Date, isVerbose: boolean): string =>
  `backup for ${slot}, ${formatTimeAgo(at, now)}${isVerbose ? `: ${error?.name}: ${error?.message}` : ''}`;

/** Why a drill did not pass; or how long the recovery took, and which components were not opened. */
function formatDrill(drill: DrillRecord, now: Date, isVerbose: boolean, render: RenderAdvice): string {
  const { set, outcome, endedAt, rtoMilliseconds, steps } = drill;
  const ended = `${outcome}, ${set}, ${formatTimeAgo(endedAt, now)}`;
  if (outcome !== 'passed') return isVerbose ? `${ended}: ${render(describeDecidingStep(steps))}` : ended;

  const took =
    rtoMilliseconds === 0 ? 'nothing was restored' : `recovery took ${formatSeconds(rtoMilliseconds / 1000)}`;
  const unopened = listUnopenedComponents(drill);
  return [ended, took, ...(unopened.length === 0 ? [] : [`not opened: ${unopened.join(' and ')}`])].join(', ');
}

const NO_DRILL = 'never; `ledgerhold restore test` measures how long a restore takes';

/** Without `isVerbose`, a restore test is shown only if it did not pass or left something out. */
export function buildDrillRows(
  { drill, laterDrill }: Pick<NodeStatus, 'drill' | 'laterDrill'>,
  now: Date,
  isVerbose: boolean,
  render: RenderAdvice,
): StatusRow[] {
  const isRoutine = drill === undefined || (drill.outcome === 'passed' && listUnopenedComponents(drill).length === 0);
  const text = drill === undefined ? render(NO_DRILL) : formatDrill(drill, now, isVerbose, render);
  return [
    ['restore test', isRoutine && !isVerbose ? undefined : text],
    ['newer restore test', laterDrill && formatDrill(laterDrill, now, true, render)],
  ];
}

const formatLock = ({ until, mode }: NonNullable<Recovery['lock']>): string =>
  until === undefined ? 'not locked' : `locked until ${until.replace(/\.\d+/, '')} (${mode})`;

const PAUSED = 'backups are paused';

/** A node's one line: `validator-1  restorable: yes, from validator-1/7; 3 h would be lost; restore tested 2 days ago`. */
export function formatSummary(
  status: Timeliness & Pick<NodeStatus, 'node' | 'state' | 'enabled' | 'catchUpUntil'>,
  now: Date,
  isPaused = false,
): string {
  const { node, recovery, enabled, catchUpUntil } = status;
  const next = recovery?.nextRunAt === undefined ? [] : [`next backup ${formatTimeUntil(recovery.nextRunAt, now)}`];
  const parts = [
    `restorable: ${recovery === undefined ? 'unknown' : formatRecovery(recovery)}${formatOverdueSuffix(status, now)}`,
    ...(recovery?.restoreTested === undefined ? [] : [recovery.restoreTested.text]),
    ...(recovery?.dryRun === undefined ? [] : [recovery.dryRun.text]),
    ...[recovery?.read, recovery?.copied].flatMap((each) => (each?.isImpossible === true ? each.text : [])),
    ...(recovery?.lock === undefined ? [] : [`files ${formatLock(recovery.lock)}`]),
    ...(isPaused ? [PAUSED] : next),
    ...(enabled ? [] : ['scheduled backups are off']),
    ...(catchUpUntil === undefined || recovery?.restorable === 'no'
      ? []
      : [`newest backup can catch up until ${catchUpUntil}`]),
    `state: ${formatState(status.state)}`,
  ];
  return `${node}  ${parts.join('; ')}`;
}

/** The summary already says that snapshots cannot be read. */
export function buildReadBackRow({ recovery }: Pick<NodeStatus, 'recovery'>, isVerbose: boolean): StatusRow {
  const isShown = recovery !== undefined && (isVerbose || recovery.read?.isImpossible !== true);
  return ['read-back', isShown ? formatReadBack(recovery) : undefined];
}

export const buildRecoveryRows = (
  { state, recovery }: Pick<NodeStatus, 'state' | 'recovery'>,
  now: Date,
  isPaused = false,
): StatusRow[] => [
  ['state', formatState(state)],
  ['restorable', recovery && formatRecovery(recovery)],
  ['last tested', recovery && formatConfirmations(recovery)],
  ['recovery', recovery?.dryRun?.text],
  ...(recovery?.dryRun?.notChecked ?? []).map((text): StatusRow => ['not checked', text]),
  ['its files', recovery?.lock && formatLock(recovery.lock)],
  ['second copy', recovery?.copied?.text],
  ['next run', isPaused ? PAUSED : recovery && formatNextRun(recovery, now)],
];
