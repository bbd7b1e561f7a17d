import * as z from 'zod';

/** Credentials and queries for a restored copy. The password is generated for this copy only. */
export const CopyQueryRequest = z.strictObject({
  host: z.string().min(1),
  port: z.int().min(1).max(65_535),
  user: z.string().min(1),
  password: z.string().min(1),
  /** The databases to read, if they exist. Default: all. */
  only: z.array(z.string()).optional(),
  queries: z.array(
    z.strictObject({
      table: z.string(),
      as: z.string().exactOptional(),
      columns: z.array(z.string()),
      max: z.string().exactOptional(),
    }),
  ),
});
export type CopyQueryRequest = z.infer<typeof CopyQueryRequest>;

const schema = { schema: z.string() };

/** `Facts` of each database, by its name. */
export const CopyQueryResult = z.record(
  z.string(),
  z.record(
    z.string(),
    z.array(
      z.discriminatedUnion('status', [
        z.strictObject({
          ...schema,
          status: z.literal('rows'),
          rows: z.array(z.record(z.string(), z.string().nullable())),
        }),
        z.strictObject({ ...schema, status: z.literal('no-such-column'), column: z.string() }),
        z.strictObject({ ...schema, status: z.literal('too-many-rows') }),
      ]),
    ),
  ),
);
