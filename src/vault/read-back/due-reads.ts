import { mayHaveForgottenRead } from '#core/evidence/due.ts';
import { getReadAt } from '#core/evidence/queries.ts';
import { VaultRole } from '#core/evidence/record.ts';
import { findPostponed } from '#core/read-back/charged.ts';
import { forecastBackups, type ReadLoad } from '#core/read-back/forecast.ts';
import { type DueRead, LONG_KEPT_DAYS } from '#core/read-back/queue.ts';
import type { TrackedBackup } from '#core/read-back/register.ts';
import { createSeqRange } from '../access/concurrency.ts';
import { openRetentionLog } from '../policy/state.ts';
import { hasCopy, listEndedDamage } from '../sets/stored.ts';
import { attempt, type Pass } from './pass.ts';
import {
  findChainStorage,
  type SurveySource,
  type Surveys,
  surveyChain,
  surveyCopiesIfDue,
  surveyKeptSets,
  updateCopies,
} from './survey.ts';
import { listDueChainFiles, type ReadUnit, toUnitIfDue } from './units.ts';

export interface DueUnit extends ReadUnit, DueRead {
  readonly backup: TrackedBackup;
}

export interface DueReads {
  readonly surveys: Surveys;
  readonly units: readonly DueUnit[];
  readonly isRetentionWaiting: boolean;
}

const getReadableBytesPerDay = ({ request }: Pass): number =>
  Math.min(request.bytesPerDay, request.capacityPerDay ?? Infinity);

/** False if a later result, such as a failed restore test, has voided the read. */
const isReadStillValid = ({ evidence }: SurveySource, { seq, role }: ReadUnit): boolean =>
  getReadAt(evidence, { seq }, role) !== undefined || mayHaveForgottenRead(evidence, seq, role);

/** Lists the backups that are due in both vaults, and notes the damage that has ended. */
export async function listDueSets(pass: Pass, source: SurveySource): Promise<DueReads> {
  const { vault, node, trust, evidence } = source;
  const first = await surveyKeptSets(source);
  const listed = await attempt(pass, 'second', () => surveyCopiesIfDue(source, first));
  const surveys = { first, second: listed ?? (await attempt(pass, 'second', () => updateCopies(source, first))) };

  const retention = await openRetentionLog(vault, node, { trust }).read();
  const listNeeds = (role: VaultRole) => (surveys[role] && retention[role].readBack?.needs) ?? [];
  const inFirst = new Set(first.backups.map(({ from }) => from));

  const pair = pass.ports.second && { first: vault, second: pass.ports.second.vault, evidence, trust };
  if (pair) pass.results.push(...((await attempt(pass, 'second', () => listEndedDamage(pair, node))) ?? []));

  const units: DueUnit[] = [];
  for (const role of VaultRole.options) {
    const backups = surveys[role]?.backups ?? [];
    const postponed = findPostponed(backups, getReadableBytesPerDay(pass), source.now);
    for (const backup of backups) {
      // Retention counts only the reads that the evidence still has.
      const isNeeded = listNeeds(role).includes(backup.from);
      const unit = toUnitIfDue(source, isNeeded ? { ...backup, readMs: undefined } : backup, role);
      if (unit === undefined) continue;

      const canWait = postponed.has(backup) && !isNeeded && !unit.isDamaged && isReadStillValid(source, unit);
      if (canWait) continue;

      const isOnlyCopy = !inFirst.has(unit.seq);
      // The copy may have expired since the day's listing.
      const isGone = async () => isOnlyCopy && pair !== undefined && !(await hasCopy(pair, node, unit.seq));
      units.push({
        ...toDueUnit(unit, backup),
        isOnlyCopy,
        isNewest: backup === backups.at(-1),
        isNeeded,
        listFiles: async (from) => ((await isGone()) ? undefined : unit.listFiles(from)),
      });
    }
  }
  return { surveys, units, isRetentionWaiting: VaultRole.options.flatMap(listNeeds).length > 0 };
}

/** Lists the files of a chain that are due in both vaults, and notes the manifests that are lost. */
export async function listDueFiles(pass: Pass, source: SurveySource): Promise<DueReads> {
  const { vault, second } = source;
  const bytesPerDay = getReadableBytesPerDay(pass);
  const inFirst = await findChainStorage(source, 'first', vault, bytesPerDay);
  const inSecond =
    second && (await attempt(pass, 'second', () => findChainStorage(source, 'second', second.vault, bytesPerDay)));

  const rereadDays = { first: inFirst.rereadDays, second: (inSecond ?? inFirst).rereadDays };
  const { units: files, lost } = await listDueChainFiles(source, rereadDays);
  for (const file of lost) pass.results.push({ kind: 'damaged', file, text: `${file} is missing or has changed` });

  const surveys = {
    first: surveyChain(source, 'first', inFirst, files),
    second: inSecond && surveyChain(source, 'second', inSecond, files),
  };

  const units = VaultRole.options.flatMap((role) => {
    const byBlocks = new Map(surveys[role]?.backups.map((backup) => [`${backup.from},${backup.to}`, backup]));
    return files.flatMap((file) => {
      const backup = file.role === role ? byBlocks.get(file.extent.blocks.join()) : undefined;
      return backup === undefined || backup.storage === 'cold' ? [] : toDueUnit(file, backup);
    });
  });
  return { surveys, units, isRetentionWaiting: false };
}

const toDueUnit = (unit: ReadUnit, backup: TrackedBackup): DueUnit => ({
  ...unit,
  backup,
  createdMs: backup.createdMs,
  readMs: backup.readMs,
  expiresMs: Infinity,
  isNewest: false,
  isNeeded: false,
  isOnlyCopy: false,
});

/** Marks the backups that retention will delete within a week. */
export function addExpiry(units: readonly DueUnit[], load: ReadLoad, now: Date): DueUnit[] {
  const forecast = forecastBackups(load, createSeqRange(LONG_KEPT_DAYS), now);
  const expiry = new Map(forecast.map(({ role, from, expiresMs }) => [`${role} ${from}`, expiresMs]));
  return units.map((unit) => ({ ...unit, expiresMs: expiry.get(`${unit.role} ${unit.seq}`) ?? Infinity }));
}
