import type { Vault } from '#core/vault.ts';
import { hasObjects } from '../access/listing.ts';

/**
 * Whether a vault has nothing but what members receive. Every run leaves a lease, and none is delivered. A backup into
 * such a copy would take the number of the operator's next manifest, and end the deliveries.
 */
export async function isDeliveredCopy(vault: Vault): Promise<boolean> {
  const has = (prefix: string) => hasObjects(vault, prefix);
  return (await has('chain/')) && !(await has('leases/')) && !(await has('sets/'));
}
