import { addResults } from '#core/evidence/add-results.ts';
import { VaultRole } from '#core/evidence/record.ts';
import { toInstant } from '#core/names.ts';
import { findSufficientBudget } from '#core/read-back/estimate.ts';
import { type Turns, URGENT_DAYS } from '#core/read-back/queue.ts';
import {
  type Advice,
  addRecordedRead,
  countExpired,
  countWaitingDays,
  groupBackups,
  listTrackedBackups,
  type ReadRegister,
  type VaultRegister,
} from '#core/read-back/register.ts';
import { WEEK_MS } from '#core/sets/retention-state.ts';
import { isUnvisited } from './coverage.ts';
import type { DueReads } from './due-reads.ts';
import { measureChainFiles, measureSets } from './load.ts';
import { attempt, type Pass } from './pass.ts';
import type { SurveySource } from './survey.ts';

/** The register after a pass. */
export async function buildRegister(
  pass: Pass,
  source: SurveySource,
  due: DueReads,
  turns: Turns,
): Promise<ReadRegister> {
  const { kind, bytesPerDay, policies } = pass.request;
  const second = buildVaultRegister(pass, source, due, 'second');
  // A stack and `serve` may share a vault, and only one of them may know the second.
  const isSecondRemoved = (pass.ports.second ?? policies?.second) === undefined && isUnvisited(second, source.now);
  const hasCaughtUp = due.units.every((unit) => pass.finished.has(unit));

  const register: ReadRegister = {
    kind,
    bytesPerDay: Math.min(bytesPerDay, Number.MAX_SAFE_INTEGER),
    first: buildVaultRegister(pass, source, due, 'first'),
    second: isSecondRemoved ? null : second,
    turns: hasCaughtUp ? { ...turns, ahead: {} } : turns,
    advice: null,
  };

  const backups = VaultRole.options.flatMap((role) => listTrackedBackups(register, role));
  if (backups.every((backup) => countWaitingDays(backup, source.now) < URGENT_DAYS)) return register;
  return { ...register, advice: (await attempt(pass, 'first', () => findAdvice(pass, source, due))) ?? null };
}

function buildVaultRegister(pass: Pass, source: SurveySource, due: DueReads, role: VaultRole): VaultRegister | null {
  const before = source.register?.[role] ?? null;
  const survey = due.surveys[role];
  if (survey === undefined) return before;

  const now = pass.ports.clock.now();
  const finished = new Set(due.units.filter((unit) => pass.finished.has(unit)).map(({ backup }) => backup));
  const hasRepository = survey.backups.some(({ storage }) => storage === 'repository');
  const evidence = hasRepository ? addResults(source.evidence, pass.results, toInstant(now)) : source.evidence;
  const backups = survey.backups.map((backup) => {
    if (backup.storage === 'repository') return addRecordedRead(backup, evidence, role);
    return finished.has(backup) ? { ...backup, readMs: now.getTime() } : backup;
  });

  const expired = countExpired(before?.expired ?? [], survey.gone, now);
  const { listedAt, charged } = survey;
  return { listedAt, groups: groupBackups(backups, now), expired, ...(charged && { charged }) };
}

/** The estimate is stored, so that the checks need not run it. It is renewed weekly, and when the budget changes. */
async function findAdvice(pass: Pass, source: SurveySource, { surveys }: DueReads): Promise<Advice> {
  const { request, ports } = pass;
  const { register, now } = source;
  const { kind, bytesPerDay, capacityPerDay = Infinity } = request;
  const known = register?.bytesPerDay === bytesPerDay ? register.advice : null;
  if (known !== null && Math.abs(now.getTime() - Date.parse(known.at)) < WEEK_MS) return known;

  const load = await (kind === 'sets' ? measureSets(source, surveys, request) : measureChainFiles(source, request));
  const repositoryBytes = (await ports.repositories?.list())?.bytes ?? 0;
  const limits = { bytesPerDay: Math.min(bytesPerDay, Number.MAX_SAFE_INTEGER), capacityPerDay, repositoryBytes };
  return { at: toInstant(now), bytesPerDay: findSufficientBudget(load, limits, now) };
}
