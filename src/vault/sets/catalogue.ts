import { NO_EVIDENCE } from '#core/evidence/record.ts';
import { listData } from '#core/kinds/kinds.ts';
import { formatSetId } from '#core/names.ts';
import type { BackupFacts, NotChecked } from '#core/restore/faults.ts';
import type { Candidate } from '#core/restore/objections.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import { explainUnacceptedSource, getSourceIds } from '#core/restore/source-ids.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { getRecoveryPoint } from '#core/sets/recovery-point.ts';
import type { Vault } from '#core/vault.ts';
import { createUnknownFinding, type Finding } from '#core/verify/proof.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { explainPrematureUpgrade } from '#protocols/canton/protocol-versions.ts';
import { getRollbacksPrefix } from '../layout/layout.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import type { StoredEvidence } from '../records/evidence.ts';
import { readRestoreLog } from './backup-guard.ts';
import { explainDiscarded, omitUnusedRestores, readTimelines } from './discarded.ts';
import { readOpenRollbacks } from './rollbacks.ts';
import type { SetStatus } from './status.ts';

/** A backup whose documents were verified, and whose files were listed. */
export interface Backup extends Candidate {
  readonly findings: readonly Finding[];
  readonly expired: boolean;
  readonly status: SetStatus;
}

export interface CataloguePorts {
  readonly vault: Vault;
  /** The time whose history counts: a restore to an earlier time follows the history of that time. */
  readonly now: Date;
  readonly readEvidence: () => Promise<StoredEvidence>;
  /** Looks for a set's data outside the vault. What cannot be looked up is `unknown`. */
  readonly verifySnapshots?: ((manifest: Manifest) => Promise<readonly Finding[]>) | undefined;
  /** As `listUncopiedComponents`. Absent if RDS databases are restored in their original account and Region. */
  readonly listUncopied?: (manifest: Manifest) => Promise<readonly string[]>;
}

/**
 * The one reader of the facts about a node's backups. It reads the node's records once. The costly facts are not
 * checked until a caller asks for them, with `lookOutside` and `compareWithConfig`. `takeInventory` extends it to all
 * backups that a vault should have.
 */
export interface Catalogue {
  /** A backup of which only the manifest was read. `known`: what the caller has found out itself. */
  describe(manifest: Manifest, known?: Partial<BackupFacts>): Promise<BackupFacts>;
  describeVerified(status: SetStatus, known?: Partial<BackupFacts>): Promise<Backup>;
  /** The facts about a backup's data outside the vault. */
  lookOutside(manifest: Manifest | undefined): Promise<Pick<BackupFacts, 'gone' | 'uncopied'>>;
  readRestoreLog(): Promise<RestoreEntry[]>;
}

const NO_CONFIG: NotChecked = {
  notChecked: 'cannot check whether it has the databases that the node has now: no config names the node',
};
const UNVERIFIED: NotChecked = { notChecked: 'its documents and files were not verified' };
const UNSEEN: NotChecked = { notChecked: 'its data outside the vault was not looked for' };
export const NO_HISTORY: NotChecked = { notChecked: 'the node’s history was not read' };

/** The code of a finding about data that only the machine which has stored it can look for. */
export const CHECKED_ELSEWHERE = 'CHECKED_ELSEWHERE';

const toNotChecked = ({ code, text }: Finding): NotChecked =>
  code === CHECKED_ELSEWHERE ? { notChecked: text, isCheckedElsewhere: true } : { notChecked: text };

const UNREADABLE = createUnknownFinding('MANIFEST_UNREAD', '', 'its manifest cannot be read');

/** What a manifest and the evidence show, without any request. All else is not checked. */
function describeManifest(seq: number, manifest: Manifest | undefined, evidence: StoredEvidence): BackupFacts {
  const data = manifest === undefined ? [] : listData(manifest);
  const outside = data.some(({ kind }) => kind.outside) ? UNSEEN : [];
  return {
    seq,
    role: 'first',
    data,
    files: manifest?.components.flatMap(({ artifacts }) => artifacts.map(({ key }) => key)) ?? [],
    takenAt: manifest?.sealedAt ?? 'never',
    evidence,
    replaced: NO_HISTORY,
    discarded: NO_HISTORY,
    unstartable: manifest && explainPrematureUpgrade(manifest),
    expired: UNVERIFIED,
    findings: UNVERIFIED,
    archived: UNVERIFIED,
    gone: outside,
    uncopied: outside,
    lacking: NO_CONFIG,
    moved: NO_CONFIG,
  };
}

export function openCatalogue(node: string, ports: CataloguePorts): Catalogue {
  const { vault, now, verifySnapshots } = ports;
  const readEvidence = memoizeFirstCall(ports.readEvidence);
  const readLog = memoizeFirstCall(() => readRestoreLog(vault, node));
  const readHistory = memoizeFirstCall(async () => readTimelines(vault, node, omitUnusedRestores(await readLog())));
  const readRollbacks = memoizeFirstCall(() =>
    readOrAddFinding([], getRollbacksPrefix(node), () => readOpenRollbacks(vault, node)),
  );
  const explainReplaced = async (manifest: Manifest) => {
    const open = getSourceIds(manifest).size === 0 ? [] : await readRollbacks();
    if (open !== undefined) return explainUnacceptedSource(manifest, open);
    return { notChecked: `cannot check whether its source was replaced: ${getRollbacksPrefix(node)} is damaged` };
  };
  const describe = async (seq: number, manifest: Manifest | undefined, known: Partial<BackupFacts> = {}) => ({
    ...describeManifest(seq, manifest, known.evidence ?? (await readEvidence())),
    replaced: known.replaced ?? (manifest && (await explainReplaced(manifest))),
    discarded: known.discarded ?? (manifest && explainDiscarded(await readHistory(), manifest.sealedAt, now)),
    ...known,
  });
  return {
    readRestoreLog: readLog,
    describe: (manifest, known) => describe(manifest.seq, manifest, known),
    async describeVerified(status, known) {
      const { seq, manifest, expired, files, archived } = status;
      const isUnexplained = manifest === undefined && status.findings.every(({ level }) => level === 'note');
      return {
        // What was found in files that are gone must not discredit the receipts, which show the node's history.
        ...(await describe(seq, manifest, { ...known, files, archived, ...(expired && { evidence: NO_EVIDENCE }) })),
        ...(manifest && { takenAt: getRecoveryPoint(manifest, status.receipts.values()) }),
        id: formatSetId(node, seq),
        sealedAt: manifest?.sealedAt ?? 'never',
        findings: isUnexplained ? [UNREADABLE] : status.findings,
        expired,
        status,
      };
    },
    async lookOutside(manifest) {
      if (manifest === undefined) return { gone: [], uncopied: [] };
      const uncopied = (await ports.listUncopied?.(manifest)) ?? [];
      if (verifySnapshots === undefined || uncopied.length > 0) return { gone: UNSEEN, uncopied };
      const { violation, unknown } = Object.groupBy(await verifySnapshots(manifest), ({ level }) => level);
      return { gone: violation ?? (unknown?.[0] ? toNotChecked(unknown[0]) : []), uncopied };
    },
  };
}
