import * as z from 'zod';

/** How long S3 lets nobody remove or change a version of an object, counted from its creation. */
export const LockPolicy = z.strictObject({
  /** With GOVERNANCE, people with a special permission can remove a lock. With COMPLIANCE nobody can. */
  mode: z.enum(['GOVERNANCE', 'COMPLIANCE']),
  /** For manifests, tombstones, receipts, keys, drills, restores and chain histories: every proof needs them. */
  recordDays: z.int().min(1).max(36_500),
  /** For dumps, identities and snapshot references. S3 deletes an expired version after its lock ends. */
  artifactDays: z.int().min(1).max(36_500),
});
export type LockPolicy = z.infer<typeof LockPolicy>;

export const DEFAULT_LOCK: LockPolicy = { mode: 'GOVERNANCE', recordDays: 365, artifactDays: 14 };

/**
 * Days for which an object is locked, by its key. Undefined for objects that prove nothing, such as leases and
 * heartbeats: there are many of them, and they are soon worthless.
 */
export function lockDays(key: string, { recordDays, artifactDays }: LockPolicy): number | undefined {
  if (key.includes('/tasks/')) return undefined;
  if (/^sets\/[^/]+\/runs\//.test(key)) return key.includes('/receipts/') ? recordDays : artifactDays;
  return /^(?:format\.json$|keys\/|sets\/|chain\/|drills\/|restores\/)/.test(key) ? recordDays : undefined;
}
