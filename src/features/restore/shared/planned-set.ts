import { isDeepStrictEqual } from 'node:util';
import { ignoreError } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import type { Clock } from '#core/ports.ts';
import { explainTooOld, listColdKeys } from '#core/restore/faults.ts';
import { NoSafeSet } from '#core/restore/objections.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { findEarliestRestorePoint } from '#core/restore/points.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import { getRecoveryPoint } from '#core/sets/recovery-point.ts';
import { isDocument } from '#core/storage/thaw.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import type { Finding } from '#core/verify/proof.ts';
import { getProtocol } from '#protocols/registry.ts';
import { assertThawed } from '#vault/access/cold.ts';
import { listArtifactsWithTheirChunks } from '#vault/files/verify-files.ts';
import { NotADocument } from '#vault/logs/documents.ts';
import { listManifestSeqsNewestFirst, readManifest } from '#vault/logs/manifests.ts';
import { assertNoViolations } from '#vault/sets/restorable.ts';
import { loadCheckedSet, type VerifiedSet, type VerifySetOptions } from '#vault/verify/verified-set.ts';
import type { VaultContext } from '../../shared/context.ts';
import { PlanOutdated, SetNotProven, SetNotSound } from './errors.ts';
import type { RestoreProtocol } from './reading.ts';

export type RestorableSet = VerifiedSet & { readonly protocol: RestoreProtocol };

/** Verifies the set again, and checks that it has the plan's artifacts, and that no newer set exists. */
export async function verifyPlannedSet(plan: RestorePlan, options: VerifySetOptions): Promise<RestorableSet> {
  const set = await loadCheckedSet(plan.node, plan.seq, options);
  if (set.manifest.sha256 !== plan.manifest) throw new PlanOutdated(`${plan.set} has changed`);
  const isByLog = findEarliestRestorePoint(plan) !== undefined;
  await assertSetThawed(options.vault, set, isByLog ? [] : plan.components);
  const protocol = requireProtocolOfValidSet(set, acceptsUnproven(plan));
  for (const { component, artifact } of plan.components) {
    const cited = set.proof.artifacts.find((each) => each.component === component)?.artifact;
    if (!isDeepStrictEqual(cited, artifact)) throw new PlanOutdated(`${component} of ${plan.set} has changed`);
  }
  await assertNoNewerSet(plan, options.vault);
  return { ...set, protocol };
}

/** Rejects with `ColdObject` if the set's documents, or the files of these parts, must be thawed first. */
export async function assertSetThawed(
  vault: Vault,
  { report }: VerifiedSet,
  parts: readonly { readonly artifact: Artifact }[],
): Promise<void> {
  const files = await listArtifactsWithTheirChunks(vault, parts, []);
  const documents = listColdKeys([], report.findings).filter(isDocument);

  await assertThawed(vault, [...files.map(({ artifact }) => artifact.key), ...documents]);
}

/** Like `verifyPlannedSet`, and rejects if the set has become too old. */
export async function verifyCurrentSet(
  plan: RestorePlan,
  options: VerifySetOptions & { readonly clock: Clock },
): Promise<RestorableSet> {
  const set = await verifyPlannedSet(plan, options);
  assertNotTooOld(plan, set, options.clock.now());
  return set;
}

/** For a step that only reads the set's receipts. An earlier one has verified the plan. */
export const loadSetOfPlan = async (ctx: VaultContext, vault: Vault, plan: RestorePlan): Promise<VerifiedSet> =>
  loadCheckedSet(plan.node, plan.seq, { vault, publicKeys: await ctx.readTrustedKeys(), lookupProtocol: getProtocol });

export const acceptsUnproven = ({ accepted }: RestorePlan): boolean =>
  accepted.some(({ hazard }) => hazard === 'unproven');

/** Rejects if a set was sealed after the plan was made: then the node has continued to work. */
export async function assertNoNewerSet(plan: RestorePlan, vault: Vault, node: string = plan.node): Promise<void> {
  for await (const seq of listManifestSeqsNewestFirst(vault, node)) {
    if (node === plan.node && seq <= plan.seq) return;
    // Plans skip damaged and cold manifests.
    const sealedAt = (await readManifest(vault, node, seq).catch(ignoreError(NotADocument, ColdObject)))?.value
      .sealedAt;
    if (sealedAt === undefined) continue;
    if (Date.parse(sealedAt) <= Date.parse(plan.createdAt)) return;
    throw new PlanOutdated(
      `backup ${formatSetId(node, seq)} was taken after it, at ${sealedAt}: a newer state exists`,
      'Stop `ledgerhold serve` and every other backup of this node. Then make a new plan with `ledgerhold restore plan`.',
    );
  }
}

/** The moment that a set holds of all its components, or of those that `plan` restores. */
export function getSetRecoveryPoint({ manifest, proof }: VerifiedSet, plan?: RestorePlan): string {
  const receipts = [...proof.receipts.values()].flatMap(({ end }) => end?.value ?? []);
  const components = plan?.components.map(({ component }) => component);
  return getRecoveryPoint(manifest.value, receipts, { components });
}

/** Throws `NoSafeSet` if the plan's state has become too old, unless the plan accepts that. */
export function assertNotTooOld(plan: RestorePlan, set: VerifiedSet, now: Date): void {
  const { accepted } = plan;
  const { protocol } = set.proof;
  if (protocol === undefined || accepted.some(({ hazard }) => hazard === 'old')) return;
  const why = explainTooOld(findEarliestRestorePoint(plan) ?? getSetRecoveryPoint(set), now, protocol.restore);
  if (why !== undefined) throw new NoSafeSet(why, [], { id: set.report.set, accept: ['old'] });
}

/** Throws `SetNotSound` if a set has expired or has violations. Findings of the level `unknown` pass. */
export function assertValidSet(set: VerifiedSet): void {
  const { report } = set;
  if (report.expired) throw new SetNotSound(report.set, ['retention has removed its files']);
  assertNoViolations(report.set, report.findings);
}

/** The protocol of a valid set. Throws `SetNotSound`, or `SetNotProven` if it is unverified and that is not accepted. */
export function requireProtocolOfValidSet(set: VerifiedSet, acceptsUnproven: boolean): RestoreProtocol {
  assertValidSet(set);
  const { protocol } = set.proof;
  if (protocol !== undefined && (set.report.status === 'proven' || acceptsUnproven)) return protocol;
  throw new SetNotProven(set.report.set, listFindingTexts(set, 'unknown'));
}

export const listFindingTexts = ({ report }: VerifiedSet, level: Finding['level']): string[] =>
  report.findings.filter((finding) => finding.level === level).map(({ text }) => text);
