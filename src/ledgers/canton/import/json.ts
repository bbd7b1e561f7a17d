import * as z from 'zod';
import { LeftOutReason, WrongSignature } from '#protocols/canton/import/moves.ts';

const PartyOn = z.object({ party: z.string(), synchronizer: z.string() });

export const CantonImportJson = z.object({
  folder: z.string(),
  /** The id of the old participant. */
  from: z.string(),
  participant: z.string(),
  /** Paths from the folder. `hashes` is absent if no party waits for a signature. */
  files: z.object({ script: z.string(), hashes: z.string().optional() }),
  /** The script imports the contracts of these parties, and then hosts them. */
  toHost: z.array(PartyOn),
  /** The script imports the contracts of these parties only if Splice has hosted them, and only once. */
  hosted: z.array(PartyOn),
  unsigned: z.array(PartyOn),
  leftOut: z.array(PartyOn.extend({ reason: LeftOutReason })),
  wrongSignatures: z.array(WrongSignature),
  contracts: z.object({ fromExport: z.number(), fromScan: z.number() }),
  dars: z.number(),
});
export type ImportResult = z.infer<typeof CantonImportJson>;
