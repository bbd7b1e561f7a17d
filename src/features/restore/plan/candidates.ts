import { explainFailedTest } from '../../../core/evidence/queries.ts';
import type { Damage } from '../../../core/evidence/record.ts';
import { parseSetSeq } from '../../../core/names.ts';
import type { Finding } from '../../../core/proof.ts';
import type { Candidate } from '../../../core/restore/choose-set.ts';
import { explainUnacceptedSource } from '../../../core/restore/source-ids.ts';
import { isPgBackRestId, listFullLabels } from '../../../core/sets/pgbackrest.ts';
import { mapConcurrent } from '../../../io/async/map-concurrent.ts';
import { readEvidenceWithKeys } from '../../../vault/evidence.ts';
import { readManifest } from '../../../vault/manifests.ts';
import { readOpenReplacements } from '../../../vault/rollbacks.ts';
import { listRecordedDamage, toDamageFinding } from '../../../vault/verify/recorded-damage.ts';
import type { VerifySetOptions } from '../../../vault/verify/verified-set.ts';
import { type SetReport, verifySets } from '../../../vault/verify/verify.ts';
import { SIGNER_UNTRUSTED } from '../../../vault/verify-log.ts';

interface EvidenceOptions extends VerifySetOptions {
  readonly now: Date;
  /** The backups that are read again if damage is on record. So are those whose damaged files were all replaced. */
  readonly rereads?: (id: string) => boolean;
  /** The backup that the user has named. Only so can one of a replaced source be accepted. */
  readonly named?: string | undefined;
}

/** Adds what earlier reads and restore tests have found to the reports on a node's backups. */
export async function addEvidence(node: string, reports: readonly SetReport[], options: EvidenceOptions) {
  const { vault, now, rereads } = options;
  const evidence = await readEvidenceWithKeys(vault, options.publicKeys, node, now);
  const replacements = await readOpenReplacements(vault, node);
  const isReplaced = async ({ file, at }: Damage) => ((await vault.stat(file))?.modifiedAt ?? 0) > new Date(at);
  const addDamage = async (report: SetReport): Promise<SetReport> => {
    const damage = await listRecordedDamage(vault, evidence, report);
    if (damage.length === 0) return report;
    // Only `verify` reads pgBackRest's repository again.
    const isInVault = !damage.some(({ file }) => isPgBackRestId(file));
    if (isInVault && (rereads?.(report.set) === true || (await Promise.all(damage.map(isReplaced))).every(Boolean)))
      return (await verifySets({ ...options, sets: [report.set], depth: 'bytes' }))[0] ?? report;
    return { ...report, status: 'violated', findings: [...report.findings, ...damage.map(toDamageFinding)] };
  };
  return mapConcurrent(reports, async (stored) => {
    const report = await addDamage(stored);
    const candidate = toCandidate(report);
    const { seq, damage } = candidate;
    const followsFailure = evidence.restores.some((test) => test.failure !== undefined && test.seq < seq);
    const followsReplacement = replacements.some((each) => each.seq < seq);
    const manifest =
      (followsFailure || followsReplacement) && damage === undefined ? await readManifest(vault, node, seq) : undefined;
    const failure = explainFailedTest(evidence, seq, manifest ? listFullLabels(manifest.value) : []);
    const unaccepted = manifest && explainUnacceptedSource(manifest.value, replacements);
    const doubts = [failure, unaccepted].filter((each) => each !== undefined);
    const isRuledOut = unaccepted !== undefined && report.set !== options.named;
    return {
      report,
      candidate: { ...candidate, doubts, ...(isRuledOut && { damage: unaccepted }) } satisfies Candidate,
    };
  });
}

const ORDER_CODES = ['ORDER_VIOLATED', 'POSITIONS_VIOLATED'];

/** Converts a set's report to a candidate, sorting its violations into missing artifacts, wrong order, and damage. */
export function toCandidate(report: SetReport): Candidate {
  const { set, sealedAt, expired, findings } = report;
  const violations = findings.filter(({ level }) => level === 'violation');
  const missing = violations.filter(({ code }) => code === 'ARTIFACT_MISSING');
  const order = violations.filter(({ code }) => ORDER_CODES.includes(code));
  const rest = violations.filter((finding) => !missing.includes(finding) && !order.includes(finding));
  const isIntact = rest.every(({ code }) => code === SIGNER_UNTRUSTED);
  const damage =
    rest.length > 0
      ? `${isIntact ? '' : 'damaged: '}${joinFindings(rest)}`
      : sealedAt === undefined
        ? joinFindings(findings)
        : undefined;
  return {
    id: set,
    seq: parseSetSeq(set),
    sealedAt: sealedAt ?? 'never',
    expired,
    verdict: order.length > 0 ? 'violated' : findings.some(isUnverified) ? 'unknown' : 'proven',
    missing: missing.map(({ about }) => about),
    // `damage` also covers a manifest in a newer format, which this version cannot restore.
    ...(damage === undefined ? {} : { damage }),
  };
}

const joinFindings = (findings: readonly Finding[]): string => findings.map(({ text }) => text).join('; ');

const isUnverified = ({ level }: Finding): boolean => level === 'unknown';
