import * as z from 'zod';
import { defineError } from '#core/errors.ts';
import { Instant, Sha256 } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import type { Vault } from '#core/vault.ts';
import { listNumberedKeys } from '../access/listing.ts';
import { type Document, readIfIntact } from '../logs/documents.ts';
import { appendRecord, toLog } from '../logs/numbered.ts';

/** Every release may write below `canary/`, and no copy, lock or audit covers that folder. */
export const FILL_PREFIX = 'canary/fill/';

const FillRecord = z.strictObject({
  format: z.literal('ledgerhold/fill/1'),
  /** `waiting`: for a recovery to start its nodes. `refused`: only an operator may continue the fill. */
  state: z.enum(['waiting', 'copying', 'refused', 'ended']),
  at: Instant,
  /** The process that wrote the record. */
  holder: z.string(),
  /** The options of the catch-up that fills the vault. */
  request: z.strictObject({
    from: z.array(z.string()).readonly().exactOptional(),
    isAutomatic: z.boolean().exactOptional(),
    skipDamaged: z.boolean().exactOptional(),
  }),
  signer: Sha256.optional(),
});
export type FillRecord = z.infer<typeof FillRecord>;

/** A new backup or record would take a number that the copy has given to another one. */
export const FillUnfinished = defineError('FillUnfinished', 'refused', (url: string, { request }: FillRecord) => [
  `${url} is not yet filled from ${request.from?.join(', ') ?? 'its copies'}, so backups and retention wait`,
  'If the fill has stopped, run the unfinished `ledgerhold restore run` again, or else `ledgerhold catch-up`, with --skip-damaged if the copy has damaged files. Only if the whole copy is lost, run `ledgerhold catch-up --accept-loss`.',
]);

/** The newest record, unless the fill has ended. Its signature is not verified. */
export async function readOpenFill(vault: Vault): Promise<Document<FillRecord> | undefined> {
  const key = (await listNumberedKeys(vault, FILL_PREFIX)).at(-1);
  const newest = key === undefined ? undefined : await readIfIntact(vault, key, FillRecord);
  return newest?.value.state === 'ended' ? undefined : newest;
}

/** Rejects with `FillUnfinished`. */
export async function assertVaultFilled(vault: Vault): Promise<void> {
  const fill = await readOpenFill(vault);
  if (fill !== undefined) throw new FillUnfinished(vault.url, fill.value);
}

export async function appendFillRecord(
  vault: Vault,
  fields: Omit<FillRecord, 'format' | 'signer'>,
  signer: Signer | undefined,
): Promise<void> {
  const signedBy = signer && { signer: await signer.fingerprint() };
  const record = FillRecord.parse({ format: 'ledgerhold/fill/1', ...fields, ...signedBy });
  await appendRecord(vault, toLog(FILL_PREFIX), () => record, signer);
}
