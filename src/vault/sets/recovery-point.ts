import { ignoreError } from '#core/errors.ts';
import { findStandstill } from '#core/sets/ledger-time.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import { getRecoveryPoint } from '#core/sets/recovery-point.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readIfCited } from '../logs/documents.ts';

/** Reads a backup's receipts for `getRecoveryPoint`. One that is damaged or in cold storage is left out. */
export async function readSetRecoveryPoint(
  vault: Vault,
  manifest: Manifest,
  components?: readonly string[],
): Promise<string> {
  const receipts = await mapConcurrent(manifest.components, ({ end }) =>
    readIfCited(vault, end, EndReceipt).catch(ignoreError(ColdObject)),
  );

  return getRecoveryPoint(
    manifest,
    receipts.filter((receipt) => receipt !== undefined),
    { components },
  );
}

/**
 * The time of the data that a log restores at `point`, in milliseconds since 1970. The log of a stopped node continues,
 * but its data stays as old as the last event, which `backup` shows.
 */
export async function readStateTimeAtPoint(
  vault: Vault,
  backup: Manifest | undefined,
  component: string,
  point: number,
): Promise<number> {
  const end = backup?.components.find((each) => each.component === component)?.end;
  const receipt = end && (await readIfCited(vault, end, EndReceipt).catch(ignoreError(ColdObject)));

  return Math.min(point, (receipt && findStandstill(receipt)?.getTime()) ?? point);
}
