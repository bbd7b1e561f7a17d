import { expect, test } from '@jest/globals';
import { replaceExports } from '#test/support/restore/replace-exports.ts';

interface Database {
  readonly isOwn: boolean;
  readonly isEmpty?: boolean;
}

let databases: Database[];
await replaceExports('protocols/readers/database-reader', {
  createDirectReader: () => ({ readPositions: async () => ({}), listServerDatabases: async () => databases }),
});
const { addKeptParts } = await import('#features/restore/survey/kept.ts');
const { useStatusFolder } = await import('#test/support/status-folder.ts');

const folder = useStatusFolder();
const at = (database: string) => ({ postgres: { url: `postgres://u@127.0.0.1:1/${database}` } });
const resumes = { by: 'record-time', table: 'ingestion', column: 'record_time' };
const components = { exchange: { ...at('exchange'), role: 'app', resumes }, participant: at('participant') };

test.each<[string, Database[], string[]]>([
  [
    'is kept beside an empty database',
    [
      { isOwn: true, isEmpty: false },
      { isOwn: false, isEmpty: true },
    ],
    ['bank/exchange'],
  ],
  ['is kept if its tables cannot be seen', [{ isOwn: true }], ['bank/exchange']],
  ['is restored if it is empty', [{ isOwn: false }, { isOwn: true, isEmpty: true }], []],
])('a database with its own records %s', async (_, onServer, kept) => {
  databases = onServer;
  const ctx = await folder.load([JSON.stringify({ name: 'bank', protocol: 'canton', components })]);

  expect(await addKeptParts(ctx, { node: 'bank' })).toMatchObject({ kept });
});
