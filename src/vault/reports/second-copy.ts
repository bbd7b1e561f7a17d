import { parseExpiryCauses } from '#core/decision/keep-reasons.ts';
import { listData } from '#core/kinds/kinds.ts';
import { formatSetId, parseSetSeq } from '#core/names.ts';
import { buildControl, type Control, type RowParts } from '#core/reports/report.ts';
import { formatCount } from '#core/text/format-count.ts';
import { ColdObject, type Vault, VaultUnavailable } from '#core/vault.ts';
import { isColdFinding } from '#core/verify/cold.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { filterConcurrent } from '../access/concurrency.ts';
import { verifyHistory } from '../chain/verify-history.ts';
import { readSnapshotCopyRecord } from '../copies/usable-copy.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { listArtifacts } from '../sets/files.ts';
import { tryReadTombstone } from '../sets/given-up.ts';
import { verifyStoredSets } from '../sets/status.ts';
import {
  buildNodeRows,
  citeEnds,
  getBasis,
  type ReportedBackup,
  type ReportedNode,
  type ReportFacts,
  takeInventoryOfCopies,
} from './backups.ts';

/** Copies start every hour, and that of a snapshot takes a further run or two. */
const COPY_HOURS = 3;

const HEADING = {
  id: 'second-copy',
  title: 'Backups have a second copy',
  criterion: `Each backup of the period that has not expired is in the second vault now, and passes verification there. A copy may take ${COPY_HOURS} hours.`,
} as const;

export async function assessSecondCopy(facts: ReportFacts): Promise<Control> {
  const { second } = facts;
  const judge = async (node: ReportedNode): Promise<RowParts> => {
    const evidence = citeEnds(node.inPeriod);
    if (node.inPeriod.length === 0)
      return { result: 'not-applicable', basis: 'recorded', text: 'No backup in the period.', evidence: [node.before] };
    if (facts.policy?.hasSecondVault === false)
      return { result: 'not-met', basis: 'recorded', text: 'The config has no second vault.', evidence };
    if (second === undefined) return { result: 'unknown', text: 'The second vault was not given.', evidence };
    try {
      return addUncopied(await judgeCopies(facts, second, node), await listExpiredUncopied(facts, second, node));
    } catch (error) {
      if (error instanceof ColdObject)
        return {
          result: 'unknown',
          text: 'A copy is in cold storage, and was not checked.',
          details: [error.message],
          evidence,
        };
      if (!(error instanceof VaultUnavailable)) throw error;
      return { result: 'unknown', text: 'The second vault is unreachable.', details: [error.message], evidence };
    }
  };
  return buildControl(HEADING, await buildNodeRows(facts.nodes, judge));
}

/** The period's backups that the second vault should have kept, and that left the first before they were copied. */
async function listExpiredUncopied({ vault, policy }: ReportFacts, second: Vault, node: ReportedNode) {
  const expired = policy?.hasSecondVault === true ? node.inPeriod.filter(({ isExpired }) => isExpired) : [];

  return filterConcurrent(expired, async ({ seq, set }) => {
    const tombstone = await tryReadTombstone(vault, node.node, seq);
    if (set === undefined || tombstone === undefined || !parseExpiryCauses(tombstone).isUncopied) return false;

    // The copy may have arrived, although it could not be recorded.
    const [first] = listArtifacts(set.manifest);
    return first !== undefined && (await second.stat(first.key)) === undefined;
  });
}

function addUncopied(parts: RowParts, uncopied: readonly ReportedBackup[]): RowParts {
  if (uncopied.length === 0) return parts;

  return {
    ...parts,
    result: 'not-met',
    basis: parts.basis ?? 'recorded',
    text: `${parts.text} ${formatCount(uncopied.length, 'backup')} that the second vault would keep expired without a copy.`,
    details: [...uncopied.map(({ id }) => `${id}: expired before it was copied`), ...(parts.details ?? [])],
    evidence: [...uncopied, ...(parts.evidence ?? [])],
  };
}

async function judgeCopies(facts: ReportFacts, second: Vault, node: ReportedNode): Promise<RowParts> {
  const kept = node.inPeriod.filter(({ isExpired }) => !isExpired);
  const evidence = citeEnds(kept.length === 0 ? node.inPeriod : kept);
  if (kept.length === 0) return { result: 'unknown', text: 'All backups of the period have expired.', evidence };
  const copies = await (node.isChain ? verifyChainCopy : verifySetCopies)(facts, second, node.node, kept);
  const checked = await mapConcurrent(kept, async (backup) => ({
    backup,
    problem: await findCopyProblem(second, backup, copies.get(backup.id)),
  }));
  const copied = checked.flatMap(({ backup, problem }) => (problem === undefined ? [backup] : []));
  const isPending = ({ backup, problem }: (typeof checked)[number]) =>
    problem?.mayFollow === true && facts.now - backup.sealedAt < COPY_HOURS * 3_600_000;
  const pending = checked.filter(isPending).length;
  const lacking = checked.filter((each) => each.problem !== undefined && !isPending(each));
  const hasColdCopy = copied.some(({ id }) => copies.get(id)?.isCold);
  // The record of a snapshot's copy is not signed.
  const isRecorded = copied.some(({ set }) => set && listData(set.manifest).some(({ kind }) => kind.copy === 'aws'));
  const basis = getBasis(copied);
  const unchecked = hasColdCopy ? ' Files in cold storage were not checked.' : '';
  return {
    result: lacking.length > 0 ? 'not-met' : copied.length === 0 || hasColdCopy ? 'unknown' : 'met',
    basis: basis === 'verified' && isRecorded ? 'recorded' : basis,
    text: `${copied.length} of ${formatCount(kept.length - pending, node.isChain ? 'run' : 'kept backup')} in ${second.url}.${unchecked}`,
    details: [
      ...(pending === 0 ? [] : [`Not counted: ${pending} of the last ${COPY_HOURS} hours, not copied yet`]),
      ...lacking.map(({ backup, problem }) => `${backup.id}: ${problem?.text}`),
    ],
    figures: { copied: copied.length, lacking: lacking.length, pending },
    evidence: [...evidence, ...lacking.map(({ backup }) => backup)],
  };
}

interface VerifiedCopy {
  readonly damage: string | undefined;
  readonly isCold: boolean;
}

/** By the backup's id. A copy that was not verified is absent. */
type VerifiedCopies = ReadonlyMap<string, VerifiedCopy>;

async function verifySetCopies(
  facts: ReportFacts,
  vault: Vault,
  node: string,
  kept: readonly ReportedBackup[],
): Promise<VerifiedCopies> {
  const named = kept.map(({ id }) => parseSetSeq(id));
  const sets = await verifyStoredSets(vault, node, { named, others: 'none' }, facts);
  const rows = await takeInventoryOfCopies(facts, vault, node, named);
  const defects = new Map(
    rows.map(({ seq, defects: [first] }) => [seq, first && `${first.about} is missing or has changed`]),
  );
  return new Map(
    sets.map(({ seq, expired, findings, archived }) => {
      const problem = findings.find(({ level }) => level === 'violation')?.text ?? defects.get(seq);
      const damage = expired ? 'its files were removed' : problem;
      return [formatSetId(node, seq), { damage, isCold: archived.length > 0 }];
    }),
  );
}

async function verifyChainCopy(
  facts: ReportFacts,
  vault: Vault,
  node: string,
  kept: readonly ReportedBackup[],
): Promise<VerifiedCopies> {
  const { trust, signal, verified } = facts;
  const { report } = await verifyHistory(node, { vault, trust, signal, network: verified.network, depth: 'structure' });
  const damage = report.findings.find(({ level }) => level === 'violation')?.text;
  const isCold = report.findings.some(isColdFinding);
  return new Map(kept.map(({ id }) => [id, { damage, isCold }]));
}

async function findCopyProblem(
  second: Vault,
  backup: ReportedBackup,
  verified: VerifiedCopy | undefined,
): Promise<{ readonly text: string; readonly mayFollow?: true } | undefined> {
  const bytes = await second.get(backup.key);
  if (bytes === undefined) return { text: 'not copied', mayFollow: true };
  if (sha256(bytes) !== backup.sha256) return { text: 'the second vault has another manifest' };
  if (verified === undefined) return { text: 'its copy could not be verified', mayFollow: true };
  if (verified.damage !== undefined) return { text: `in the second vault, ${verified.damage}` };
  if (backup.set === undefined) return undefined;
  const { manifest } = backup.set;
  for (const { component, kind } of listData(manifest)) {
    if (kind.copy === 'none') return { text: `${component} is a ${kind.title}, which is not copied` };
    if (kind.copy === 'files') continue;
    const copy = await readOrAddFinding([], backup.key, () =>
      readSnapshotCopyRecord(second, { value: manifest }, component),
    );
    if (copy === undefined) return { text: `the snapshot of ${component} is not copied`, mayFollow: true };
  }
  return undefined;
}
