import { MAX_MAINTENANCE_SECONDS } from '#core/alarms/maintenance.ts';
import { RestoreEntry } from '#core/restore/restore-log.ts';
import type { RunRecord } from '#core/restore/run-record.ts';
import { isInFuture } from '#core/time/future.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getRestoreKey } from '../layout/layout.ts';
import { listVaultSubfolderNames } from '../logs/manifests.ts';
import { type EvidenceReader, readIfTrusted } from '../logs/trust.ts';
import { readRestoreLog } from '../sets/backup-guard.ts';

type RunEntry = RestoreEntry & { readonly run: RunRecord };

/** A recovery that has recorded nothing for this long has stalled. */
const STALLED_AFTER_MS = 3_600_000;

/** The newest record of the last recovery that a node was part of. It is not verified. */
export async function findLastRecovery(vault: Vault, node: string): Promise<RunEntry | undefined> {
  const log = await readRestoreLog(vault, node);
  const own = findLastRun(log);
  const plan = log.findLast(({ act }) => act === 'begun')?.plan;
  if (plan === undefined || log.some((entry) => entry.plan === plan && entry.run !== undefined)) return own;
  // A recovery of several nodes is in the log of the first.
  const logs = await mapConcurrent(await listVaultSubfolderNames(vault), (name) => readRestoreLog(vault, name));
  return logs
    .flatMap((each) => findLastRun(each) ?? [])
    .filter(({ run }) => run.nodes.some((name) => name === node))
    .sort((a, b) => Date.parse(a.at) - Date.parse(b.at))
    .at(-1);
}

/** Of two records with one turn, the first counts. */
const findLastRun = (log: readonly RestoreEntry[]): RunEntry | undefined =>
  log.reduce<RunEntry | undefined>(
    (last, { run, ...entry }) => (run !== undefined && run.turn > (last?.run.turn ?? 0) ? { ...entry, run } : last),
    undefined,
  );

export const isOpen = ({ run }: RunEntry): boolean => run.state === 'running' || run.state === 'stopped';

/** When a recovery stalls unless it records more, in milliseconds. No single step counts for longer than maintenance. */
export function getStallTime({ at, run }: RunEntry): number {
  const stepBegan = Date.parse(run.steps.at(-1)?.at ?? run.startedAt);
  return Math.min(Date.parse(at) + STALLED_AFTER_MS, stepBegan + MAX_MAINTENANCE_SECONDS * 1000);
}

/** Whether a record may keep an alarm waiting. */
export async function isVerified(reader: EvidenceReader, { node, n, at }: RunEntry, now: Date): Promise<boolean> {
  const isPast = () => !isInFuture(new Date(at), now);
  return (await readIfTrusted(reader, getRestoreKey(node, n), RestoreEntry, isPast)) !== undefined;
}
