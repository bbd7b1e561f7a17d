import type { DiscoveryContext } from '#features/setup/discover/discovery.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { Seconds } from '#protocols/schema/values.ts';

/** The `resumes` of a component, as the config has it. */
export type ResumesSetting = Readonly<Record<string, string>>;

interface UnknownApp {
  readonly name: string;
  readonly url: string;
  /** An address names it, so it is backed up in any case. */
  readonly isNamed: boolean;
}

/** Asks what kind of application a database belongs to. Undefined without an answer, and for one that is none. */
export async function askHowAppResumes(
  ctx: DiscoveryContext,
  { name, url, isNamed }: UnknownApp,
  via: string | undefined,
): Promise<ResumesSetting | undefined> {
  const isApp =
    isNamed || (await askYesOrNo(ctx, `Does the database ${name} belong to an application of this participant?`));
  if (isApp !== true) return undefined;

  const hasOwnRecords = await askYesOrNo(
    ctx,
    `Does ${name} have records that are not on the ledger, such as an exchange’s requests for withdrawals?`,
  );
  if (hasOwnRecords === false) return { by: 'offset' };
  if (hasOwnRecords === undefined) {
    const message = `A recovery takes the database ${name} back with its participant. If it has records of its own, give it \`resumes: { by: record-time }\`: docs/protocols/canton-apps.md.`;
    ctx.report({ type: 'warning', message });
    return {};
  }
  return { by: 'record-time', ...(await askForColumn(ctx, url, via)), ...(await askForTtl(ctx)) };
}

/** Repeats a question until `parse` takes the answer. Undefined without a terminal, or for an empty answer. */
async function askUntilValid<T>(
  { ask }: DiscoveryContext,
  question: string,
  parse: (answer: string) => T | undefined,
): Promise<T | undefined> {
  for (let prefix = ''; ; prefix = 'That is not a possible answer. ') {
    const answer = (await ask?.(`${prefix}${question}`)) ?? '';
    const value = parse(answer);
    if (answer === '' || value !== undefined) return value;
  }
}

const askYesOrNo = (ctx: DiscoveryContext, question: string): Promise<boolean | undefined> =>
  askUntilValid(ctx, `${question} (yes/no) `, (answer) =>
    /^(y|yes|n|no)$/i.test(answer) ? /^y/i.test(answer) : undefined,
  );

const LIST_COLUMNS = `SELECT table_schema || '.' || table_name, column_name FROM information_schema.columns
  WHERE table_schema NOT IN ('pg_catalog', 'information_schema') ORDER BY 1, 2`;

async function askForColumn(ctx: DiscoveryContext, url: string, via: string | undefined) {
  const source = parseConnection({ url, ...(via !== undefined && { via }) });
  const listColumns = async () => {
    await using session = await openSession(source, { environment: ctx.childEnv });
    return await session.queryRows(LIST_COLUMNS);
  };
  const columns = (await listColumns()).map(([table, column]) => ({ table: table ?? '', column: column ?? '' }));

  const likely = columns.filter(({ column }) => /record_?time/i.test(column)).slice(0, 3);
  const example = likely.map(({ table, column }) => `${table}.${column}`).join(' or ') || 'TABLE.COLUMN';
  const question = `Which column has the record time of its last ingested transaction? (${example}; Enter to skip) `;
  const chosen = await askUntilValid(ctx, question, (answer) => {
    const [match, another] = columns.filter(({ table, column }) => `.${table}.${column}`.endsWith(`.${answer}`));
    return another === undefined ? match : undefined;
  });

  const [ofSynchronizer, another] = columns.filter(
    ({ table, column }) => table === chosen?.table && /^(synchronizer|domain)_?id$/i.test(column),
  );
  return { ...chosen, ...(ofSynchronizer && another === undefined && { synchronizerColumn: ofSynchronizer.column }) };
}

const askForTtl = (ctx: DiscoveryContext): Promise<{ paymentTtl: string } | undefined> =>
  askUntilValid(ctx, 'How long can one of its payments stay pending? (such as 10 minutes; Enter to skip) ', (answer) =>
    Seconds.safeParse(answer).success ? { paymentTtl: answer } : undefined,
  );
