import * as z from 'zod';

/**
 * A running Splice validator in Docker Compose, without authentication, on a network where wallets may tap coins. For a
 * real one, `LEDGERHOLD_SPLICE` names a JSON file of this form. The story drops both databases.
 */
export const SpliceDriver = z.strictObject({
  /** Such as `http://wallet.localhost/api/validator`. */
  url: z.string(),
  audience: z.string().default('https://validator.example.com'),
  /** Addresses of the databases, with a user who may drop them. They must be reachable also while only PostgreSQL runs. */
  appDatabase: z.string(),
  participantDatabase: z.string(),
  /** As `deployment.compose` in a config. `start` has all its options. */
  compose: z.looseObject({ dir: z.string(), start: z.string() }),
  /** Further variables for Ledgerhold and for the commands that it prints. */
  env: z.record(z.string(), z.string()).default({}),
});
export type SpliceDriver = z.infer<typeof SpliceDriver>;
