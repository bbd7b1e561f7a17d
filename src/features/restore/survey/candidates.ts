import { listDamage } from '#core/evidence/queries.ts';
import type { Damage } from '#core/evidence/record.ts';
import { isInRepository } from '#core/kinds/kinds.ts';
import { parseSetSeq } from '#core/names.ts';
import type { BackupFacts } from '#core/restore/faults.ts';
import { describeDamage } from '#core/restore/objections.ts';
import type { RdsLocation } from '#core/restore/other-region.ts';
import { isColdFinding } from '#core/verify/cold.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { listUncopiedComponents } from '#vault/copies/usable-copy.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readEvidenceWithKeys } from '#vault/records/evidence.ts';
import { type Backup, openCatalogue } from '#vault/sets/catalogue.ts';
import { openStoredSets } from '#vault/sets/status.ts';
import { toVerifiedSet, type VerifySetOptions, verifyComponentBytes } from '#vault/verify/verified-set.ts';
import type { WindowSource } from './backup-window.ts';

export interface CandidateOptions extends VerifySetOptions {
  readonly now: Date;
  /** Only sets that were sealed before this. */
  readonly to?: Date | undefined;
  /** The time whose history counts. Default: `to`, or else now. */
  readonly historyAt?: number | undefined;
  /** Where RDS databases are restored. Default: their original account and Region. */
  readonly place?: RdsLocation | undefined;
  /** The backups that are read again if damage is on record. So are those whose damaged files were all replaced. */
  readonly rereads?: (id: string) => boolean;
  /** The facts that are not to be read. */
  readonly known?: Partial<BackupFacts>;
}

/** The time until which a plan looks for its backup, if the user has given one. */
export function getWantedTime({ to, historyAt }: CandidateOptions): Date | undefined {
  return to ?? (historyAt === undefined ? undefined : new Date(historyAt));
}

/** A node's catalogue, as a plan reads it. */
export interface Candidates extends WindowSource {
  /** The numbers of the backups that were restored. */
  listRestored(): Promise<number[]>;
  /** Adds the facts about a backup's data outside the vault, unless it is ruled out already. */
  lookOutside(backup: Backup): Promise<Backup>;
}

export async function openCandidates(node: string, options: CandidateOptions): Promise<Candidates> {
  const { vault, publicKeys, lookupProtocol, now } = options;
  const catalogue = openCatalogue(node, {
    ...options,
    now: new Date(options.historyAt ?? options.to ?? now),
    readEvidence: () => readEvidenceWithKeys(vault, publicKeys, node, now),
    listUncopied: (manifest) => listUncopiedComponents(vault, manifest, options.place),
  });
  const sets = await openStoredSets(vault, node, {
    trust: await resolveTrustedKeys(vault, publicKeys),
    lookupProtocol,
    readsLeases: true,
  });
  return {
    node,
    sets,
    async read(seqs) {
      const verified = await sets.verify(seqs);
      const backups = await mapConcurrent(verified, (set) => catalogue.describeVerified(set, options.known));
      return mapConcurrent(backups, (backup) => reviewRecordedDamage(backup, options));
    },
    async listRestored() {
      const log = await catalogue.readRestoreLog();
      return log.flatMap(({ set }) => (set === undefined ? [] : parseSetSeq(set)));
    },
    async lookOutside(backup) {
      if (backup.expired || describeDamage(backup, backup.id) !== undefined) return backup;
      return { ...backup, ...(await catalogue.lookOutside(backup.status.manifest)) };
    },
  };
}

/** A damaged file may have been put back since it was found. */
async function reviewRecordedDamage(backup: Backup, options: CandidateOptions): Promise<Backup> {
  const { evidence } = backup;
  const isReplaced = async ({ file, at }: Damage) => ((await options.vault.stat(file))?.modifiedAt ?? 0) > new Date(at);
  // Only `verify` reads a repository again.
  const damage = listDamage(evidence, backup).filter(({ file }) => !isInRepository(file));
  if (damage.length === 0 || backup.findings.some(({ level }) => level === 'violation')) return backup;
  if (options.rereads?.(backup.id) !== true && !(await Promise.all(damage.map(isReplaced))).every(Boolean))
    return backup;
  const rest = evidence.damage.filter((each) => !damage.includes(each));
  const reread = await readEveryByte(backup, options);
  // A cold file was not read, so its damage stands.
  if (reread.findings.some(isColdFinding)) return reread;
  return { ...reread, evidence: { ...evidence, damage: rest } };
}

/** Adds what the bytes of a backup show. `only`: the one component to read. */
export async function readEveryByte(backup: Backup, options: VerifySetOptions, only?: string): Promise<Backup> {
  const set = toVerifiedSet(backup.id, backup.status);
  const findings = [...backup.status.findings];
  for (const { component } of set.manifest.value.components)
    if (component === (only ?? component)) findings.push(...(await verifyComponentBytes(set, component, options)));
  return { ...backup, findings };
}
