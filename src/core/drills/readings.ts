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

/** Asks for the positions of a ledger, by its fixed queries. A copy has the node's private keys, so a request names no columns. */
export const CopyQueryRequest = CopyLogin.extend({
  protocol: z.string(),
  /** Instead, warms the databases for at most this long. */
  warmSeconds: z.int().min(0).optional(),
});
export type CopyQueryRequest = z.infer<typeof CopyQueryRequest>;

/** `Facts` of each database, by its name. */
export const CopyQueryResult = z.record(z.string(), ANSWERS.positions);
