import * as z from 'zod';

/** How to log in to a restored copy, and what to ask. The password is made for this copy alone. */
export const CopyQuestion = z.strictObject({
  host: z.string().min(1),
  port: z.int().min(1).max(65_535),
  user: z.string().min(1),
  password: z.string().min(1),
  queries: z.array(
    z.strictObject({
      table: z.string(),
      as: z.string().exactOptional(),
      columns: z.array(z.string()),
      max: z.string().exactOptional(),
    }),
  ),
});
export type CopyQuestion = z.infer<typeof CopyQuestion>;

const schema = { schema: z.string() };

/** `Facts` of each database, by its name. */
export const CopyAnswer = z.record(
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
export type CopyAnswer = z.infer<typeof CopyAnswer>;
