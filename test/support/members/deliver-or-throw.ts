import { type DeliveryResult, deliverToMembers } from '#vault/members/deliver.ts';

/** Calls `deliverToMembers`, and rejects with its first failure so that none goes unnoticed. */
export async function deliverOrThrow(...args: Parameters<typeof deliverToMembers>): Promise<DeliveryResult[]> {
  const { results, failures } = await deliverToMembers(...args);
  if (failures.length > 0) throw failures[0];
  return results;
}
