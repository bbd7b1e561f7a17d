import type { FactRow, Facts } from '#core/sets/facts.ts';
import { canton } from '#protocols/canton/canton.ts';

/** Columns that have integers. All others have text. */
const INTEGERS = /^(?:id|ts|request_id|migration_id|height|ledger_end|block_number|.*_ts|.*_idx)$/;

/** What `pg_dump` would write for a Canton database that answers with these facts. */
export function renderPlainDump(facts: Facts): string {
  const tables = Map.groupBy(canton.positions.queries, ({ table }) => table);
  const dumped = [...tables].flatMap(([table, queries]) => {
    const answers = queries.map(({ as, table: name }) => facts[as ?? name]?.[0]);
    if (answers[0] === undefined) return [];
    const answered = queries.filter((_, at) => answers[at]?.status !== 'no-such-column');
    const columns = [...new Set(answered.flatMap(({ columns: asked, max }) => [...asked, ...(max ? [max] : [])]))];
    return [
      { table, columns, rows: mergeRows(answers.map((answer) => (answer?.status === 'rows' ? answer.rows : []))) },
    ];
  });
  return [
    '--',
    '-- PostgreSQL database dump',
    '--',
    '',
    '-- Dumped from database version 15.18',
    "SET client_encoding = 'UTF8';",
    '',
    ...dumped.map(({ table, columns }) => {
      const types = columns.map((name) => `    ${name} ${INTEGERS.test(name) ? 'bigint' : 'text'}`);
      return `CREATE TABLE public.${table} (\n${types.join(',\n')}\n);\n`;
    }),
    ...dumped.flatMap(({ table, columns, rows }) => [
      '--',
      `-- Data for Name: ${table}; Type: TABLE DATA; Schema: public; Owner: node`,
      '--',
      '',
      `COPY public.${table} (${columns.join(', ')}) FROM stdin;`,
      ...rows.map((row) => columns.map((name) => row[name] ?? '\\N').join('\t')),
      '\\.',
      '',
      '',
    ]),
    '--',
    '-- PostgreSQL database dump complete',
    '--',
    '',
    '',
  ].join('\n');
}

/** Two queries of one table return different columns of the same rows. */
const mergeRows = (answers: readonly (readonly FactRow[])[]): FactRow[] =>
  Array.from({ length: Math.max(...answers.map(({ length }) => length)) }, (_, at) =>
    Object.assign({}, ...answers.map((rows) => rows[at])),
  );
