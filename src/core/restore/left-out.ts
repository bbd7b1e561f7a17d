import * as z from 'zod';

/** A database object that a restore omits or changes, and how to create it manually. */
export const LeftOut = z.strictObject({
  /** Such as `EXTENSION pg_stat_statements`. */
  what: z.string(),
  why: z.string(),
  /** Of the server's error, if the server has refused the object. */
  sqlState: z.string().optional(),
  /** SQL that creates it, to run in the restored database unless it says otherwise. Never has a password. */
  make: z.string(),
  /** The database is incomplete without it, whatever its kind: it has rows, or the server refused it unexpectedly. */
  required: z.literal(true).optional(),
});
export type LeftOut = z.infer<typeof LeftOut>;

// The mark of a restored database identifies an object only by `what`, and only this file reads that.

/** The kinds of object that a decision depends on, as pg_dump names them. */
const OBJECT_KIND =
  /^(EXTENSION|INDEX|(?:FK |CHECK )?CONSTRAINT|TRIGGER|RULE|DEFAULT(?! ACL)|POLICY|ROW SECURITY|ACL) /;

const parseObjectKind = ({ what }: LeftOut): string | undefined => OBJECT_KIND.exec(what)?.[1];

export const isExtension = (object: LeftOut): boolean => parseObjectKind(object) === 'EXTENSION';

export const isPermission = (object: LeftOut): boolean => parseObjectKind(object) === 'ACL';

export const isDatabaseSetting = ({ what }: LeftOut, name: string): boolean => what.endsWith(` setting ${name}`);

/**
 * Whether an omitted object must be created manually before the node may start. Without one of those kinds, other than an
 * extension, a table silently accepts invalid rows, or a permission is gone.
 */
export const isMissingRequiredObject = (leftOut: readonly LeftOut[]): boolean =>
  leftOut.some((each) => each.required === true || (parseObjectKind(each) !== undefined && !isExtension(each)));
