/** What the daily audit records about a vault. `spec/formats/audit-v1.md` specifies it. */

import * as z from 'zod';
import { Instant, Sha256 } from '../names.ts';

/** Below `losses/`, where earlier releases read only numbered keys, and copy nothing. */
export const AUDITS_PREFIX = 'losses/audits/';

/** `second`: audited from the first vault, which holds the record. `own`: a second vault, audited by its own account. */
export type AuditRole = 'first' | 'second' | 'own';

/** Something that a vault should have, and does not. */
export const Loss = z.strictObject({
  code: z.enum([
    'FILE_MISSING',
    'FILE_CHANGED',
    'BACKUP_LOST',
    'HOLD_INCOMPLETE',
    'RECORD_MISSING',
    'RECORD_CHANGED',
    'VAULT_EMPTIED',
  ]),
  /** `*` stands for a part that is not known. */
  key: z.string(),
  node: z.string().optional(),
  seq: z.int().optional(),
  component: z.string().optional(),
  /** When the store replaced the object, in milliseconds. Only if it has an earlier version. */
  changedAt: z.number().optional(),
  acceptedAt: Instant.optional(),
});
export type Loss = z.infer<typeof Loss>;

/** Numbers, as the first and the last of each run. */
export const Ranges = z.array(z.tuple([z.int(), z.int()]));
export type Ranges = z.infer<typeof Ranges>;

/** The numbers and total size of a log's records. `knownBytes`: of those that the audit before has seen too. */
const Tally = z.strictObject({ numbers: Ranges, bytes: z.int(), knownBytes: z.int() });
export type Tally = z.infer<typeof Tally>;

const Listed = z.strictObject({
  /** The store's time of the newest object or version, in milliseconds. */
  seenUntil: z.number(),
  /** Deletions and overwrites up to this time were repaired or accepted. Absent during a first listing. */
  settledUntil: z.number().optional(),
  losses: z.array(Loss),
  /** By the pattern of a log's keys. */
  logs: z.record(z.string(), Tally),
});

export const Audit = Listed.extend({
  completedAt: Instant,
  /** The retention that the second vault had, as text. */
  policy: z.string().optional(),
  /** By the prefix of a node's manifests: the newest, and the backups that the next audit must find again. */
  nodes: z.record(z.string(), z.strictObject({ head: z.int(), stored: Ranges })),
});
export type Audit = z.infer<typeof Audit>;

/** A listing up to the key `after`. `faults`: the files of backups that are not as their manifests say. */
export const AuditProgress = Listed.extend({ after: z.string(), faults: z.array(Loss) });
export type AuditProgress = z.infer<typeof AuditProgress>;

export const AuditRecord = z.strictObject({
  format: z.literal('ledgerhold/audit/1'),
  n: z.int().min(1),
  /** The address of the audited vault. */
  vault: z.string(),
  /** The last audit that has completed. */
  audit: Audit.optional(),
  unfinished: AuditProgress.optional(),
  /** Why no audit has completed since a time. */
  failure: z.strictObject({ message: z.string(), remedy: z.string(), since: Instant }).optional(),
  /** The second account has no signing key. Its bucket lets nobody else write these records. */
  signer: Sha256.optional(),
});
export type AuditRecord = z.infer<typeof AuditRecord>;

/** Damage to a kept backup goes into the evidence, where the inventory and SET_DAMAGED find it. */
export const isFileLoss = ({ code }: Loss): boolean => code === 'FILE_MISSING' || code === 'FILE_CHANGED';

/** The losses that are not accepted, and that no evidence has. The second account keeps no evidence. */
export const listOpenLosses = (audit: Pick<Audit, 'losses'> | undefined, role?: AuditRole): Loss[] =>
  (audit?.losses ?? []).filter((loss) => loss.acceptedAt === undefined && (role === 'own' || !isFileLoss(loss)));

export const hasNumber = (ranges: Ranges | undefined, n: number): boolean =>
  ranges?.some(([from, to]) => from <= n && n <= to) === true;

/** Sorts ranges, and joins those that touch. */
export function joinRanges(ranges: Ranges): Ranges {
  const joined: Ranges = [];
  for (const [from, to] of ranges.toSorted(([a], [b]) => a - b)) {
    const last = joined.at(-1);
    if (last !== undefined && from <= last[1] + 1) last[1] = Math.max(last[1], to);
    else joined.push([from, to]);
  }
  return joined;
}
