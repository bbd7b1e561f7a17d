import { listColdKeys } from '#core/restore/faults.ts';
import type { Verdict } from '#core/restore/objections.ts';
import type { ColdObject, Vault } from '#core/vault.ts';
import { isColdFinding } from '#core/verify/cold.ts';
import { findColdKeys, toColdError } from '#vault/access/cold.ts';
import type { Backup } from '#vault/sets/catalogue.ts';
import type { BaseContext } from '../../shared/context.ts';
import type { ChosenSet } from './plan-survey.ts';

/** Whether a plan could use this backup after a thaw, if need be with accepted hazards. */
function isWorthThawing({ backup, accept }: Verdict<Backup>): boolean {
  const { status, findings } = backup;
  if (status.manifest === undefined) return findings.some(isColdFinding);

  return accept.length > 0 && listColdKeys(status.archived, findings).length > 0;
}

async function findColdParts(vault: Vault, { files, findings, status }: Backup): Promise<ColdObject | undefined> {
  // `files` comes from the receipts, which may be cold themselves.
  const artifacts = status.manifest?.components.flatMap((component) => component.artifacts) ?? [];
  const keys = [...files, ...artifacts.map(({ key }) => key), ...listColdKeys([], findings)];

  return toColdError(vault, await findColdKeys(vault, keys));
}

/** The cold objects of the newest backup that was rejected for them. `verdicts`: newest first. */
export async function findColdCandidate(
  vault: Vault,
  verdicts: readonly Verdict<Backup>[],
): Promise<ColdObject | undefined> {
  const candidate = verdicts.find(isWorthThawing);
  return candidate && findColdParts(vault, candidate.backup);
}

/** Says how to thaw the chosen backup, and a newer one that would lose less. The restore itself refuses cold files. */
export async function warnOfColdBackups(ctx: BaseContext, vault: Vault, chosen: ChosenSet): Promise<void> {
  if (chosen.byLog) return;
  const warn = (subject: string, cold: ColdObject | undefined): void => {
    if (cold !== undefined) ctx.report({ type: 'warning', message: `${subject}: ${cold.message}. ${cold.remedy}` });
  };

  warn(`a newer backup than ${chosen.backup.id} is skipped`, await findColdCandidate(vault, chosen.passedOver));
  warn(`${chosen.backup.id} cannot be restored yet`, await findColdParts(vault, chosen.backup));
}
