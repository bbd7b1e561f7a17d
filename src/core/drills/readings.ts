import * as z from 'zod';
import { ANSWERS } from '../aws/probe.ts';

/** Credentials for a restored copy. The password is generated for this copy only. */
const CopyLogin = z.strictObject({
  host: z.string().min(1),
  port: z.int().min(1).max(65_535),
  user: z.string().min(1),
  password: z.string().min(1),
  /** The databases to read, if they exist. Default: all. */
  only: z.array(z.string()).optional(),
});

/** Asks for the positions of a ledger, which has fixed queries for them. */
export const CopyQueryRequest = CopyLogin.extend({ protocol: z.string() });
export type CopyQueryRequest = z.infer<typeof CopyQueryRequest>;

/** The request of releases up to 0.5.0, whose `drill-check` may still be running during an update of the stack. */
export const LegacyCopyQueryRequest = CopyLogin.extend({
  queries: z.array(
    z.strictObject({
      table: z.string(),
      as: z.string().exactOptional(),
      columns: z.array(z.string()),
      max: z.string().exactOptional(),
    }),
  ),
});

/** `Facts` of each database, by its name. */
export const CopyQueryResult = z.record(z.string(), ANSWERS.positions);
