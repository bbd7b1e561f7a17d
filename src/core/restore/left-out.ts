import * as z from 'zod';

/** Something in a database that a restore leaves out or changes, and what a person can do about it. */
export const LeftOut = z.strictObject({
  /** Such as `EXTENSION pg_stat_statements`. */
  what: z.string(),
  why: z.string(),
  /** SQL that creates it, to run in the restored database unless it says otherwise. Never has a password. */
  make: z.string(),
});
export type LeftOut = z.infer<typeof LeftOut>;

/** Kinds without which a table accepts wrong rows, or somebody lacks a permission, and no error says so. */
const NEEDED =
  /^(?:INDEX|(?:FK |CHECK )?CONSTRAINT|INDEX ATTACH|TRIGGER|RULE|DEFAULT(?! ACL)|POLICY|ROW SECURITY|ACL) /;

/** Whether a node must not run before a person has created what was left out. */
export const lacksNeeded = (leftOut: readonly LeftOut[]): boolean => leftOut.some(({ what }) => NEEDED.test(what));
