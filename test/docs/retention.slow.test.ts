import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { parseConnection } from '#io/postgres/connection.ts';
import { requireToolFolder } from '#io/postgres/tool-folder.ts';
import { type CliFixture, PROGRAM, startCliFixture } from '../support/cli/fixture.ts';
import { describeWithPostgres } from '../support/postgres.ts';

const GUIDE = readFileSync(new URL('../../docs/ledger-history.md', import.meta.url), 'utf8');
const listBlocks = (heading: string): string[] =>
  [...(GUIDE.split(`## ${heading}`)[1]?.split('\n## ')[0] ?? '').matchAll(/```sh\n([^`]*)```/g)].map(
    ([, block = '']) => block,
  );

describeWithPostgres('docs/ledger-history.md', () => {
  let fixture: CliFixture;
  beforeAll(async () => {
    fixture = await startCliFixture({ megabytes: 0 });
  });
  afterAll(() => fixture.stop());

  async function runInShell(script: string): Promise<string> {
    const { host, port, user, password } = parseConnection({ url: fixture.network.participantUrl });
    const tools = await requireToolFolder(['pg_restore', 'psql', 'createdb'], undefined, process.env);
    const server = { PGHOST: host, PGPORT: String(port), PGUSER: user, PGPASSWORD: password };
    const env = { ...process.env, ...fixture.env, ...server, PATH: `${tools.folder}:${process.env['PATH']}` };
    const program = `ledgerhold() { '${process.execPath}' '${PROGRAM}' "$@"; }`;
    return (await promisify(execFile)('bash', ['-ec', `${program}\n${script}`], { cwd: fixture.folder, env })).stdout;
  }

  test('a transaction that the node has pruned is read from the backup that retention has kept for it', async () => {
    const { load, engine } = fixture.network;
    const query = (sql: string) => load.runWhilePaused(() => engine.databases.participant.query(sql));
    await appendFile(join(fixture.folder, 'ledgerhold.yaml'), 'retention: { keepLast: 1, history: 7 years }\n');
    const backUp = async () => expect((await fixture.run(['backup'])).status).toBe(0);
    await backUp();
    await load.waitForOffset(load.ledgerEnd + 1n);
    const offset = load.ingested;
    const { rows } = await query(
      `SELECT encode(update_id, 'hex') AS id FROM lapi_update_meta WHERE event_offset = ${offset}`,
    );
    await backUp();
    await query(`WITH pruned AS (DELETE FROM lapi_update_meta WHERE event_offset <= ${offset})
      UPDATE lapi_parameters SET participant_pruned_up_to_inclusive = ${offset}`);
    await backUp();
    expect((await fixture.run(['prune'])).json).toMatchObject({ nodes: [{ expired: ['validator-1/1'] }] });

    const [find = '', read = ''] = listBlocks('Read an old transaction').map((block) =>
      block.replaceAll('1234', String(offset)).replace('validator-1/42', 'validator-1/2'),
    );
    expect(await runInShell(find)).toContain(`Offset ${offset} of participant is in validator-1/2.`);
    expect(await runInShell(read)).toContain((rows[0] as { id: string }).id);
  });
});
