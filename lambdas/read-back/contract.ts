import * as z from 'zod';
import type { Config } from '#config/schema.ts';
import { DEFAULT_READ_BACK_BYTES_PER_DAY } from '#core/evidence/due.ts';
import { Sha256 } from '#core/names.ts';
import { PruningWindows } from '#core/sets/pruning-windows.ts';
import { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { ServerSideEncryption } from '#core/storage/server-side-encryption.ts';
import { VaultUnavailable } from '#core/vault.ts';

export const ReadBackSettings = z.strictObject({
  /** For each node. */
  bytesPerDay: z.number().min(0),
  /** Fingerprints of earlier signing keys: `signing.earlier` of the config. */
  earlierKeys: z.array(Sha256).optional(),
  /** Only for the order of reads, and for the advised budget. Default: every backup is kept. */
  retention: z
    .strictObject({
      keep: RetentionPolicy,
      own: z.array(z.strictObject({ nodes: z.array(z.string()), keep: RetentionPolicy })).optional(),
      second: RetentionPolicy.optional(),
      timeZone: z.string(),
      pruningWindows: PruningWindows.optional(),
    })
    .optional(),
  // Not strict, because the location also has settings that only the copy needs.
  second: z
    .object({
      bucket: z.string(),
      prefix: z.string(),
      account: z.string(),
      region: z.string(),
      serverSideEncryption: ServerSideEncryption.optional(),
    })
    .optional(),
});
export type ReadBackSettings = z.infer<typeof ReadBackSettings>;

export const selectReadBackSettings = ({ readBack }: Config): Partial<ReadBackSettings> => ({
  bytesPerDay: readBack?.perDay ?? DEFAULT_READ_BACK_BYTES_PER_DAY,
});

/** Reads back what is due of the vault's nodes, as far as one call gets. */
export const readBack = defineStep({
  name: 'read-back',
  env: [...LOCKING_VAULT_ENV, 'SIGNING_KEY'],
  settings: ReadBackSettings,
  input: z.strictObject({}),
  /** `whole` counts backups and files of chains; `repaired` and `damaged` count files. */
  output: z.strictObject({ whole: z.int(), bytes: z.int(), repaired: z.int(), damaged: z.int() }),
  errors: [VaultUnavailable],
});
