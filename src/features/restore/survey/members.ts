import { ignoreError } from '#core/errors.ts';
import { listPlannedPeerHelp } from '#core/restore/peer-help.ts';
import { findComponentRestorePoint, type RestorePlan } from '#core/restore/plan.ts';
import { getReadingWithMembers } from '#core/sets/noted-members.ts';
import {
  findUncomparedMembersOfRestoredSources,
  listRolledBackInvariants,
  type OutsideMembers,
  type ReadPart,
} from '#core/sets/outside-members.ts';
import type { Invariant } from '#core/sets/positions.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readIfIntact } from '#vault/logs/documents.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import type { VerifiedSet } from '#vault/verify/verified-set.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { readUnlessVaultLost } from '../shared/unread.ts';
import { listConfiguredDatabasesWithInvariants } from './parts.ts';

/** A component that the plan compares. */
export interface PlannedPart extends Pick<ReadPart, 'id' | 'role' | 'backTo'> {
  readonly node: string;
}

/** Reads the synchronizer members that are not among these parts, according to each part's newest set. */
export async function readOutsideMembers(
  vault: Vault,
  parts: readonly PlannedPart[],
  invariants: readonly Invariant[],
): Promise<OutsideMembers[]> {
  if (parts.every((part) => listRolledBackInvariants(part, invariants).length === 0)) return [];

  const read = await mapConcurrent(parts, async (part) => ({
    ...part,
    readings: [getReadingWithMembers(await tryReadNewestEndReceipt(vault, part))],
  }));
  return findUncomparedMembersOfRestoredSources(read, invariants);
}

/**
 * The part's receipt in the newest set in which it is intact: older names of members and peers are better than none.
 * Undefined if there is none, or if the vault is lost.
 */
export function tryReadNewestEndReceipt(vault: Vault, { id, node }: PlannedPart): Promise<EndReceipt | undefined> {
  const read = async () => {
    for await (const manifest of readManifestsNewestFirst(vault, node)) {
      const end = manifest.value.components.find(({ component }) => `${node}/${component}` === id)?.end;
      if (end === undefined) return undefined;

      const receipt = await readIfIntact(vault, end.key, EndReceipt);
      if (receipt !== undefined) return receipt.value;
    }
    return undefined;
  };
  return readUnlessVaultLost(
    () => vault,
    () => read().catch(ignoreError(ColdObject)),
  );
}

/** Reads the members that a single-node plan does not cover. Their own operators must check them. */
export function readMembersOutsidePlan(
  vault: Vault,
  ctx: LoadedConfig | undefined,
  plan: RestorePlan,
  { proof }: VerifiedSet,
): Promise<OutsideMembers[]> {
  const helped = listPlannedPeerHelp([plan]);
  const restored = plan.components.map(({ component, role }): PlannedPart => {
    const point = findComponentRestorePoint(plan, component);
    const end = proof.receipts.get(component)?.end?.value;
    const backTo = {
      at: Date.parse(point ?? end?.startedAt ?? plan.sealedAt),
      reading: point === undefined ? getReadingWithMembers(end) : undefined,
    };
    const id = `${plan.node}/${component}`;
    return { id, node: plan.node, role, backTo: helped.has(id) ? undefined : backTo };
  });
  const staying = (ctx === undefined ? [] : listConfiguredDatabasesWithInvariants(ctx, [plan.node])).filter(
    ({ id }) => !restored.some((part) => part.id === id),
  );
  return readOutsideMembers(vault, [...restored, ...staying], proof.protocol?.laws ?? []);
}
