import * as z from 'zod';
import { Sha256 } from '#core/names.ts';
import { manifestFields } from '#core/sets/manifest.ts';
import type { ChainResult } from './chain/run.ts';
import type { BackupResult } from './run-backup.ts';

/** The JSON fields that the backups of sets and of chains share. */
export const runFields = {
  outcome: z.enum(['sealed', 'already-sealed']),
  node: manifestFields.node,
  seq: manifestFields.seq,
  slot: manifestFields.slot,
  fence: manifestFields.fence,
  reason: manifestFields.reason,
  sealedAt: manifestFields.sealedAt,
  /** The digest of the manifest. */
  manifest: Sha256,
  /** The URL of the vault. */
  vault: z.string(),
};

/** Returns all of `runFields` except `outcome`. */
export function toRunJson({ manifest, vault }: BackupResult | ChainResult) {
  const { node, seq, slot, fence, reason, sealedAt } = manifest.value;
  return { node, seq, slot, fence, reason, sealedAt, manifest: manifest.sha256, vault: vault.url };
}
