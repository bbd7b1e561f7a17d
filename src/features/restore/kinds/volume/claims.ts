import { json } from 'node:stream/consumers';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { Context } from '#features/shared/context.ts';
import { listNodeVolumes } from '#features/shared/inventory/node-snapshots.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { createKubectl } from '#io/volumes/kubectl.ts';
import { type ClaimReplacement, prepareClaimReplacement } from '#io/volumes/replace-claim.ts';
import { RestoringClaim, VOLUME_CLAIM } from '#io/volumes/snapshot.ts';
import type { SetNode } from '#protocols/schema/node-schema.ts';
import { formatVolumeLocation } from '#protocols/schema/volumes.ts';
import { PlanOutdated } from '../../shared/errors.ts';
import { openArtifactForRestore } from '../../shared/open-artifact.ts';

/** By namespace and name: the claims that this plan has not replaced yet. */
export async function prepareReplacements(
  ctx: Context,
  plan: RestorePlan,
  node: SetNode | undefined,
  options: Parameters<typeof openArtifactForRestore>[0],
): Promise<Map<string, ClaimReplacement>> {
  const wanted = new Map<string, RestoringClaim>();
  for (const { artifact } of plan.components.filter((each) => each.artifact.content === VOLUME_CLAIM)) {
    const claim = RestoringClaim.parse(await json(openArtifactForRestore(options, artifact)));
    wanted.set(`${claim.metadata.namespace}/${claim.metadata.name}`, claim);
  }
  if (wanted.size === 0) throw new UsageError('the plan restores no claim', 'Leave --replace-claims out.');

  const replacements = await mapConcurrent(wanted, async ([name, claim]) => {
    const volume = node && listNodeVolumes(node).find((each) => formatVolumeLocation(each) === name);
    if (volume === undefined || 'ebs' in volume)
      throw new PlanOutdated(`the config does not name the claim ${name}`, 'Name it there, or run the plan’s steps.');
    const replacement = await prepareClaimReplacement(
      claim,
      plan.createdAt,
      createKubectl(volume, ctx.childEnv, ctx.signal),
    );
    return replacement === undefined ? [] : [[name, replacement] as const];
  });
  return new Map(replacements.flat());
}
