import { type ReadFigures } from '#core/checks/findings.ts';
import { listDamage } from '#core/evidence/queries.ts';
import type { Evidence, VaultRole } from '#core/evidence/record.ts';
import { isInRepository } from '#core/kinds/kinds.ts';
import { computeReadFigures, toOffFigures, type VaultReads } from '#core/read-back/figures.ts';
import {
  addRecordedRead,
  countWaitingDays,
  listTrackedBackups,
  OVERDUE_DAYS,
  ReadRegister,
  type TrackedBackup,
  type VaultRegister,
} from '#core/read-back/register.ts';
import { DAY_MS } from '#core/time/day.ts';
import type { Vault } from '#core/vault.ts';
import type { Trust } from '../logs/trust.ts';
import { openTaskState, type StatePlace, type TaskState } from '../records/task-state.ts';
import { readAcceptedLosses } from '../sets/accepted-losses.ts';
import { listKeptSeqs } from '../sets/kept.ts';

/** Its state is null until the read-back has run for the node. */
export const openReadRegister = (
  vault: Vault,
  node: string,
  keys: StatePlace['keys'],
): TaskState<ReadRegister | null> =>
  openTaskState({ vault, name: `${node}.reads`, keys }, ReadRegister.nullable(), null);

/** Whether the read-back has missed its daily listing of a vault. */
export const isUnvisited = (vault: VaultRegister | null, now: Date): boolean =>
  vault === null || now.getTime() - Date.parse(vault.listedAt) > 2 * DAY_MS;

export interface CoverageRequest {
  readonly vault: Vault;
  readonly trust: Trust;
  readonly node: string;
  readonly now: Date;
  readonly evidence: Evidence | Promise<Evidence>;
  /** These three are undefined without a config. */
  readonly hasSecondVault?: boolean | undefined;
  readonly isReadBackOff?: boolean | undefined;
  readonly isNodeEnabled?: boolean | undefined;
}

export interface ReadCoverage {
  /** Null if the read-back is off, or has never run. */
  readonly register: ReadRegister | null;
  readonly vaults: readonly VaultReads[];
  readonly figures: ReadFigures[];
}

/** When a node's kept backups were last read. Takes three requests unless a backup is overdue. */
export async function readCoverage(request: CoverageRequest): Promise<ReadCoverage> {
  const { vault, trust, node, now } = request;
  const [register, evidence] = await Promise.all([openReadRegister(vault, node, { trust }).read(), request.evidence]);
  const hasSecond = request.hasSecondVault ?? (register !== null && register.second !== null);
  const roles: VaultRole[] = hasSecond ? ['first', 'second'] : ['first'];

  // With a node's schedule, `serve` itself may have ended.
  const hasEnded = request.isNodeEnabled === false && register !== null && isUnvisited(register.first, now);
  const isOff = request.isReadBackOff === true || register?.bytesPerDay === 0 || hasEnded;
  if (isOff || register === null) return { register: null, vaults: [], figures: isOff ? roles.map(toOffFigures) : [] };

  const vaults: VaultReads[] = [];
  for (const role of roles.filter((each) => register[each] !== null)) {
    // Damage has its own alarm.
    const isOverdue = (backup: TrackedBackup) =>
      countWaitingDays(backup, now) > OVERDUE_DAYS && listDamage(evidence, { seq: backup.from }, role).length === 0;
    let backups = listTrackedBackups(register, role).map((backup) => addRecordedRead(backup, evidence, role));

    // Retention may have run since the read-back. A pgBackRest backup that was given up may stay, with nothing to read.
    if (role === 'first' && register.kind === 'sets' && backups.some(isOverdue)) {
      const kept = new Set(await listKeptSeqs(vault, node, { trust }));
      for (const { seq, lost } of await readAcceptedLosses(vault, node, trust))
        if (lost.some(isInRepository)) kept.delete(seq);
      backups = backups.filter(({ from }) => kept.has(from));
    }
    vaults.push({ role, backups, overdue: backups.filter(isOverdue) });
  }
  return { register, vaults, figures: vaults.map((reads) => computeReadFigures(register, reads, now)) };
}
