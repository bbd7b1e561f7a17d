import { explainTooOld } from '#core/restore/faults.ts';
import { addNotices, findComponentRestorePoint, type RestorePlan } from '#core/restore/plan.ts';
import { findEarliestRestorePoint, OutsideLog } from '#core/restore/points.ts';
import { describeChanges } from '#core/rotation/inventory.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import type { Planning } from '../contracts/kind.ts';
import type { RestorePlanRequest } from '../contracts/request.ts';
import { type ChangedPart, findChangesSinceBackup } from '../survey/changes.ts';
import { getRestoreSettings } from './set-warnings.ts';

/**
 * A plan takes its age, and what the node must add again, from its backup. Corrects both if that backup is newer than
 * the plan's points in time. Rejects with `OutsideLog` if a point is too old.
 */
export async function adaptToLaterBackup(
  plan: RestorePlan,
  planning: Planning,
  request: RestorePlanRequest,
): Promise<RestorePlan> {
  const accepted = [...plan.accepted, ...acceptAgeOrThrow(plan, planning, request)];
  const changes = { ...plan.changes };
  const components: RestorePlan['components'] = [];

  for (const part of plan.components) {
    const point = findComponentRestorePoint(plan, part.component);
    if (point === undefined || Date.parse(plan.sealedAt) <= Date.parse(point)) {
      components.push(part);
      continue;
    }

    const sinceBackup = changes[part.component] ?? { keys: [], packages: [], keyChanges: 0 };
    const sincePoint = (await findChangesSincePoint(planning, part.component, point)) ?? sinceBackup;
    // The run adds `keyChanges` to the serial in the plan's backup.
    changes[part.component] = { ...sincePoint, keyChanges: sinceBackup.keyChanges, isComplete: false };

    const known = describeChanges(sincePoint).join(', ');
    const message = `${plan.set} is newer than this time, and supplies only the settings. Add again any packages and keys from after ${point}${known && `, which may be ${known}`}`;
    components.push(addNotices(part, [{ code: 'BACKUP_AFTER_POINT', message }]));
  }
  return { ...plan, accepted, changes, components };
}

/** A manifest outlasts its backup. Undefined if the node has none from before the point. */
async function findChangesSincePoint(
  { ctx, vault, set, node }: Planning,
  component: string,
  point: string,
): Promise<ChangedPart['changes'] | undefined> {
  const later = set.manifest.value;
  const earlier = await findNewestManifest(
    vault,
    later.node,
    ({ sealedAt }) => Date.parse(sealedAt) <= Date.parse(point),
  );
  const identity = `${component}.identity`;
  if (earlier === undefined || earlier.facts[identity] !== later.facts[identity]) return undefined;

  const parts = await findChangesSinceBackup(ctx, vault, earlier, node);
  return parts.find((each) => each.component === component)?.changes;
}

function acceptAgeOrThrow(
  plan: RestorePlan,
  { ctx, configured }: Planning,
  { accept = [] }: RestorePlanRequest,
): RestorePlan['accepted'] {
  const point = findEarliestRestorePoint(plan);
  if (point === undefined || plan.accepted.some(({ hazard }) => hazard === 'old')) return [];

  const policy = getRestoreSettings(configured, plan.node).lookupProtocol(plan.protocol).restore;
  const why = explainTooOld(point, ctx.clock.now(), policy);
  if (why === undefined) return [];
  if (accept.includes('old')) return [{ hazard: 'old', why }];
  throw new OutsideLog(
    `${plan.node} cannot be restored to ${point}: ${why}`,
    'Choose a later time, or add --accept old.',
  );
}
