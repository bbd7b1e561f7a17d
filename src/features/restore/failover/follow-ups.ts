import type { PostFailoverComponent } from '#core/replication/failover.ts';
import type { NetworkPlan } from '#core/restore/network-plan.ts';
import { findUncomparedMembersOfRestoredSources, type OutsideMembers } from '#core/sets/outside-members.ts';
import { getReadingIfKnown, type Invariant } from '#core/sets/positions.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { ConfiguredPart } from '../survey/parts.ts';
import type { StandbyMove } from './successors.ts';

/** Lists the waits of components that are rolled back. That includes a standby that is missing the last commits. */
export const listPostRollbackWaits = (parts: readonly ConfiguredPart[]): NetworkPlan['waits'] =>
  parts.flatMap(({ node, component, role, config }) =>
    (getProtocol(config.protocol).restore.waits ?? [])
      .filter((wait) => wait.role === role)
      .map(({ id, text }) => ({ id, node, component, text })),
  );

/** Lists what the operator must do about the commits that a component's standby may be missing. */
export function listManualStepsForLostCommits({ id, role, config, reading }: StandbyMove): string[] {
  const { outsideReader } = getProtocol(config.protocol).restore;
  if (outsideReader?.role !== role) return [];
  const counter = getReadingIfKnown(reading)?.counters.find(({ name }) => name === outsideReader.counter);
  return [
    ...(counter === undefined ? [] : [`${id}: its ${counter.name} is ${counter.value}: ${outsideReader.text}`]),
    `${id}: repeat what was configured last, and is missing: users and their rights, packages, synchronizer connections, keys in a KMS`,
  ];
}

/** Finds the synchronizer members that read from a failed-over database, but whose positions are not compared. */
export const findMembersOutsideFailover = (
  successors: readonly PostFailoverComponent[],
  movedComponentIds: readonly string[],
  invariants: readonly Invariant[],
): OutsideMembers[] =>
  findUncomparedMembersOfRestoredSources(
    successors.map((each) => ({
      ...each,
      readings: [each.reading],
      backTo: movedComponentIds.includes(each.id) ? each : undefined,
    })),
    invariants,
  );
