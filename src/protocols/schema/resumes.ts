import * as z from 'zod';
import { Seconds } from './values.ts';

const SqlName = z.string().min(1).max(127);

/** How an application continues after its source was restored. */
export const Resumes = z
  .strictObject({
    by: z
      .enum(['record-time', 'offset'])
      .describe(
        'record-time: it has records of its own, so it is kept unless it is lost. offset: it goes back with its participant',
      ),
    table: SqlName.optional().describe('The table with the record time of the last ingested update, or SCHEMA.TABLE'),
    column: SqlName.optional().describe(
      'Its column with that time: a timestamp, ISO 8601 text, or microseconds since 1970. The highest value counts',
    ),
    synchronizerColumn: SqlName.optional().describe(
      'Its column with the synchronizer’s id. Needed if the participant has several synchronizers',
    ),
    paymentTtl: Seconds.optional().describe(
      'The longest time from the request of a payment to its record time, such as 10 minutes',
    ),
  })
  .refine(({ by, ...rest }) => by === 'record-time' || Object.keys(rest).length === 0, {
    error: 'the other keys need `by: record-time`',
  })
  .refine(
    ({ table, column, synchronizerColumn }) =>
      (table ?? column ?? synchronizerColumn) === undefined || (table !== undefined && column !== undefined),
    { error: 'give both `table` and `column`' },
  );
export type Resumes = z.infer<typeof Resumes>;

interface Resuming {
  readonly resumes?: Resumes | undefined;
}

/** Such a database cannot be read again from the ledger, so it never goes back only because its source does. */
export const hasOwnRecords = (component: Resuming | undefined): boolean => component?.resumes?.by === 'record-time';

export const listComponentsWithOwnRecords = (
  node: { readonly components: Readonly<Record<string, Resuming>> } | undefined,
): string[] => Object.entries(node?.components ?? {}).flatMap(([name, each]) => (hasOwnRecords(each) ? name : []));

/** Undefined if the config does not say where the record time is. */
export function findRecordTimeColumn({ resumes }: Resuming) {
  const { table, column, synchronizerColumn } = resumes ?? {};
  return table === undefined || column === undefined ? undefined : { table, column, synchronizerColumn };
}
