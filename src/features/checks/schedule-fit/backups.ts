import type { SetNode } from '#config/nodes.ts';
import { getIntervalSeconds } from '#config/sets/every.ts';
import { adviseDumpJobs } from '#core/checks/dump-jobs.ts';
import { advise, DEPLOY, type Remedy, setting } from '#core/checks/remedy.ts';
import { type CheckFinding, toOkFinding, toWarnFinding } from '#core/checks/results.ts';
import type { DumpJobNotes } from '#core/sets/dump-jobs.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import { SPREAD_SECONDS } from '#core/sets/run.ts';
import { findSlowestDump } from '#core/sets/slow-dumps.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import {
  describeLongRun,
  doesRunFit,
  getQueueLoad,
  mayExceed,
  measureRunSeconds,
  RUN_CONCURRENCY,
  suggestInterval,
  type TimedRun,
} from '#core/time/schedule-fit.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readIfIntact } from '#vault/logs/documents.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { getNodeSetting } from './settings.ts';

export interface MeasuredBackup extends TimedRun {
  readonly node: SetNode;
  readonly spreadSeconds: number;
  /** Of its files, before compression. */
  readonly plainBytes: number;
  /** Of its slowest capture. */
  readonly notes?: DumpJobNotes | undefined;
}

/** Measures the node's newest backup. Undefined if there is none. */
export async function measureBackup(vault: Vault, node: SetNode): Promise<MeasuredBackup | undefined> {
  const manifest = await findNewestManifest(vault, node.name);
  const stored = await mapConcurrent(manifest?.components ?? [], ({ end }) => readIfIntact(vault, end.key, EndReceipt));
  const receipts = stored.flatMap((receipt) => receipt?.value ?? []);
  if (manifest === undefined || receipts.length === 0) return undefined;

  return {
    node,
    everySeconds: getIntervalSeconds(node),
    runSeconds: measureRunSeconds(receipts),
    spreadSeconds: manifest.spreadSeconds,
    plainBytes: receipts.flatMap(({ artifacts }) => artifacts).reduce((sum, { plain }) => sum + plain.size, 0),
    notes: findSlowestDump(receipts)?.notes,
  };
}

export const judgeBackup = (backup: MeasuredBackup): CheckFinding[] => [judgeRunTime(backup), ...judgeSpread(backup)];

function judgeRunTime(backup: MeasuredBackup): CheckFinding {
  const { node, everySeconds, runSeconds } = backup;
  if (doesRunFit(backup))
    return toOkFinding(
      `${node.name}: a backup takes ${formatSeconds(runSeconds)}, which fits a run every ${formatSeconds(everySeconds)}`,
    );

  const interval = suggestInterval((seconds) => doesRunFit({ everySeconds: seconds, runSeconds }));
  const remedy = advise`Raise ${getNodeSetting(node, 'every')} to ${interval}.${adviseFasterBackup(backup)}${DEPLOY}`;
  // The check `schedule` has the same text, so `doctor` shows only this finding.
  return toWarnFinding('BACKUP_OUTLASTS_INTERVAL', describeLongRun(node.name, backup), remedy);
}

function adviseFasterBackup({ node, everySeconds, plainBytes, notes }: MeasuredBackup): Remedy {
  const { rateLimit, fargate } = node;

  const isThrottled = rateLimit !== undefined && !doesRunFit({ everySeconds, runSeconds: plainBytes / rateLimit });
  if (isThrottled)
    return advise` Or raise ${setting('rateLimit')}: at ${formatBytes(rateLimit)}/s, ${formatBytes(plainBytes)} take ${formatSeconds(plainBytes / rateLimit)}.`;

  const jobsAdvice = adviseDumpJobs(notes, node.dumpJobs);
  if (jobsAdvice !== undefined) return advise` ${jobsAdvice}`;

  if (fargate === undefined) return '';
  return advise` Or raise ${getNodeSetting(node, 'fargate.cpu')} from ${String(fargate.cpu)}, with the \`memory\` that Fargate requires for it.`;
}

function judgeSpread({ node, spreadSeconds }: MeasuredBackup): CheckFinding[] {
  if (!mayExceed(spreadSeconds, node.maxSpread)) return [];

  const text = `${node.name}: the last capture of a backup starts ${formatSeconds(spreadSeconds)} after the first, and backups fail above ${formatSeconds(node.maxSpread)}`;
  if (mayExceed(spreadSeconds, SPREAD_SECONDS.most))
    return [toWarnFinding('SPREAD_TOO_LONG', text, 'Choose a faster kind of backup: docs/kinds.md.')];

  const spread = suggestInterval((seconds) => !mayExceed(spreadSeconds, seconds));
  return [toWarnFinding('SPREAD_OVER_LIMIT', text, advise`Raise ${setting('maxSpread')} to ${spread}.${DEPLOY}`)];
}

/** Takes the backups that one `serve` runs. Each may fit its interval, although all together do not. */
export function judgeBackupQueue(runs: readonly TimedRun[]): CheckFinding[] {
  if (getQueueLoad(runs) <= 1) return [];

  const stretch = (seconds: number) =>
    runs.map((run) => ({ ...run, everySeconds: Math.max(run.everySeconds, seconds) }));
  const interval = suggestInterval((seconds) => getQueueLoad(stretch(seconds)) <= 1);
  return [
    toWarnFinding(
      'BACKUPS_QUEUE_UP',
      `\`serve\` starts ${RUN_CONCURRENCY} backups at a time, and cannot start those of ${runs.length} nodes as often as they are due`,
      advise`Raise ${setting('every')} to at least ${interval} for each node, or divide the nodes among several machines.${DEPLOY}`,
    ),
  ];
}
