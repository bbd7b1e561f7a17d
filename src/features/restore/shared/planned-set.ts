import { isDeepStrictEqual } from 'node:util';
import { ignoreError } from '../../../core/errors.ts';
import { formatSetId } from '../../../core/names.ts';
import type { Clock } from '../../../core/ports.ts';
import type { RestorePlan } from '../../../core/restore/plan.ts';
import type { Vault } from '../../../core/vault.ts';
import { getProtocol } from '../../../protocols/registry.ts';
import { NotADocument } from '../../../vault/documents.ts';
import { listManifestSeqsNewestFirst, readManifest } from '../../../vault/manifests.ts';
import { loadCheckedSet, type VerifiedSet, type VerifySetOptions } from '../../../vault/verify/verified-set.ts';
import type { VaultContext } from '../../shared/context.ts';
import { assertNotTooOld } from './age.ts';
import { PlanOutdated } from './errors.ts';
import type { RestoreProtocol } from './reading.ts';
import { requireProtocolOfValidSet } from './valid-set.ts';

export type RestorableSet = VerifiedSet & { readonly protocol: RestoreProtocol };

/** Verifies the set again, and checks that it has the plan's artifacts. */
export async function verifyPlannedSet(plan: RestorePlan, options: VerifySetOptions): Promise<RestorableSet> {
  const set = await loadCheckedSet(plan.node, plan.seq, options);
  if (set.manifest.sha256 !== plan.manifest) throw new PlanOutdated(`${plan.set} has changed`);
  const protocol = requireProtocolOfValidSet(set, acceptsUnproven(plan));
  for (const { component, artifact } of plan.components) {
    const cited = set.proof.artifacts.find((each) => each.component === component)?.artifact;
    if (!isDeepStrictEqual(cited, artifact)) throw new PlanOutdated(`${component} of ${plan.set} has changed`);
  }
  return { ...set, protocol };
}

/** Like `verifyPlannedSet`, and rejects if a newer set exists or this one has become too old. */
export async function verifyCurrentSet(
  plan: RestorePlan,
  options: VerifySetOptions & { readonly clock: Clock },
): Promise<RestorableSet> {
  const set = await verifyPlannedSet(plan, options);
  await assertNoNewerSet(plan, options);
  assertNotTooOld(plan, set, options.clock.now());
  return set;
}

/** For a step that only reads the set's receipts. An earlier one has verified the plan. */
export const loadSetOfPlan = async (ctx: VaultContext, vault: Vault, plan: RestorePlan): Promise<VerifiedSet> =>
  loadCheckedSet(plan.node, plan.seq, { vault, publicKeys: await ctx.readTrustedKeys(), lookupProtocol: getProtocol });

export const acceptsUnproven = ({ accepted }: RestorePlan): boolean =>
  accepted.some(({ hazard }) => hazard === 'unproven');

/** Rejects if a set was sealed after the plan was made: then the node has continued to work. */
export async function assertNoNewerSet(plan: RestorePlan, { vault }: VerifySetOptions): Promise<void> {
  for await (const seq of listManifestSeqsNewestFirst(vault, plan.node)) {
    if (seq <= plan.seq) return;
    const sealedAt = await readSealTime(vault, plan.node, seq);
    if (sealedAt === undefined) continue;
    if (Date.parse(sealedAt) <= Date.parse(plan.createdAt)) return;
    throw new PlanOutdated(
      `backup ${formatSetId(plan.node, seq)} was taken after it, at ${sealedAt}: a newer state exists`,
      'Stop `ledgerhold serve` and every other backup of this node. Then make a new plan with `ledgerhold restore plan`.',
    );
  }
}

/** Undefined for a damaged manifest: plans skip those. */
async function readSealTime(vault: Vault, node: string, seq: number): Promise<string | undefined> {
  const found = await readManifest(vault, node, seq).catch(ignoreError(NotADocument));
  return found?.value.sealedAt;
}
