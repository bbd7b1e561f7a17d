/** Gathers the records that `decidePresence` asks about. */

import { hasNumber } from '#core/audit/audit.ts';
import type { CopyFacts, FilesLeft, PresenceFacts } from '#core/decision/presence.ts';
import { getReadAt, listDamage } from '#core/evidence/queries.ts';
import type { Evidence } from '#core/evidence/record.ts';
import { listData } from '#core/kinds/kinds.ts';
import type { Manifest, Tombstone } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import type { Trust } from '../logs/trust.ts';
import { isGivenUp } from './given-up.ts';
import { openRemovalLog } from './removals.ts';

export function describeTombstone(tombstone: { readonly value: Tombstone } | undefined): PresenceFacts['tombstone'] {
  if (tombstone === undefined) return 'none';
  return isGivenUp(tombstone.value) ? 'given-up' : 'expired';
}

export const hasDataOutside = (manifest: Manifest): boolean => listData(manifest).some(({ kind }) => kind.outside);

export interface VaultPair {
  readonly first: Vault;
  readonly second: Vault;
  readonly evidence: Evidence;
  readonly trust: Trust;
  /** Whether Ledgerhold's retention is known to delete in the second vault. It always does in a folder. */
  readonly hasRetention?: boolean | undefined;
}

export type CopyReader = (seq: number, files: FilesLeft) => Promise<CopyFacts>;

/** Reads the removals at most once, and only for a copy that lacks files and has left a trace. */
export function createCopyReader(pair: VaultPair, node: string): CopyReader {
  const { first, second, evidence, trust, hasRetention } = pair;
  const readRemovals = memoizeFirstCall(() => openRemovalLog(first, node, { trust }).read());
  const allowsLifecycleRule = hasRetention !== true && !second.url.startsWith('file:');

  return async (seq, files) => {
    const hasOpenLoss = listDamage(evidence, { seq }, 'second').length > 0;
    const hadArrived = hasOpenLoss || getReadAt(evidence, { seq }, 'second') !== undefined;

    const needsRecord = files === 'some' || (files === 'none' && hadArrived && !allowsLifecycleRule);
    const isRemovalRecorded = needsRecord && hasNumber((await readRemovals()).removed, seq);

    return { hadArrived, hasOpenLoss, allowsLifecycleRule, isRemovalRecorded };
  };
}
