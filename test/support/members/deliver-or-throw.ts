import { type DeliveryEnd, deliverAll } from '../../../src/vault/members/deliver.ts';

/** Calls `deliverAll`, and rejects with its first failure so that none goes unnoticed. */
export async function deliverOrThrow(...args: Parameters<typeof deliverAll>): Promise<DeliveryEnd[]> {
  const { ends, failures } = await deliverAll(...args);
  if (failures.length > 0) throw failures[0];
  return ends;
}
