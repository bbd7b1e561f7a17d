import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { expect, test } from '@jest/globals';
import { startThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { createTempFolder } from '../support/chain/geth.ts';
import { runCli } from '../support/cli/cli.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { LAST_RELEASE, unpackRelease } from '../support/released.ts';
import { formatToyNodeCommands } from '../support/restore/toy-node.ts';

/** The stored plan names it, and cannot be edited. */
const PORT = 15_437;

interface Recording {
  readonly release: string;
  /** The folder in the release's archive. */
  readonly site: string;
  /** When the release began the recovery, or made the plan. */
  readonly startedAt: string;
}

async function unpack({ release, site, startedAt }: Recording, folder: string, url: string) {
  unpackRelease(release, folder);
  const cwd = join(folder, site);
  const config = join(cwd, 'ledgerhold.yaml');
  await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
  await writeFile(
    config,
    (await readFile(config, 'utf8')).replace('key.pem }', 'key.pem, earlier: [./public-key.pem] }'),
  );
  const env = { ...process.env, PARTICIPANT: url, XDG_STATE_HOME: cwd };
  // A recovery that is over a day old continues only if its plan is named.
  const now = () => new Date(Date.parse(startedAt) + 3_600_000);
  const run = async (...args: string[]) => (await runCli([...args, '--json'], { cwd, env, now })).json();
  return { cwd, run, now };
}

/** Unpacks a recording, and gives it an empty server at `PORT` and the commands of a toy node. */
async function startSite(stack: AsyncDisposableStack, recording: Recording) {
  const folder = stack.use(await createTempFolder());
  const server = stack.adopt(await startThrowawayPostgres(), (each) => each.stop());
  const forwarder = createServer({ noDelay: true }, (socket) =>
    pipeline(socket, connect(server.port, '127.0.0.1').setNoDelay(), socket, () => {}),
  );
  await once(stack.adopt(forwarder, (each) => void each.close()).listen(PORT, '127.0.0.1'), 'listening');

  const psql = join(server.tools, 'psql');
  const query = (database: string, sql: string): string =>
    execFileSync(psql, [server.url(database), '-XAtc', sql], { encoding: 'utf8' }).trim();
  const url = server.url('participant');
  const { cwd, run, now } = await unpack(recording, folder.path, url.replace(`:${server.port}/`, `:${PORT}/`));
  const at = `${now().getTime() + 1}000`;
  const event = `INSERT INTO common_sequenced_events VALUES (1, ${at}); UPDATE lapi_ledger_end_synchronizer_index SET record_time = ${at}`;
  for (const [verb, command] of Object.entries(formatToyNodeCommands(url, event, psql)))
    await writeFile(join(cwd, `${verb}-node`), `#!/bin/sh\necho ${verb} >> calls\n${command}\n`, { mode: 0o755 });

  return { run, query, readCalls: () => readFile(join(cwd, 'calls'), 'utf8') };
}

const OPEN_RECOVERIES = [
  { release: 'fifth', startedAt: '2026-12-29T09:47:34.934Z' },
  { release: 'sixth', startedAt: '2026-12-30T06:26:31.719Z' },
  { release: 'seventh', startedAt: '2026-12-31T06:32:25.145Z' },
  { release: 'eighth', startedAt: '2026-12-31T16:31:59.944Z' },
  { release: 'ninth', startedAt: '2027-01-01T04:14:30.603Z' },
  { release: 'tenth', startedAt: '2027-01-02T07:36:44.896Z' },
  { release: 'eleventh', startedAt: '2027-01-03T08:12:47.266Z' },
  { release: 'twelfth', startedAt: '2027-01-04T04:03:01.689Z' },
  { release: 'thirteenth', startedAt: '2027-01-04T16:59:24.389Z' },
  { release: 'fourteenth', startedAt: '2027-01-05T10:31:06.431Z' },
  { release: 'fifteenth', startedAt: '2027-01-08T19:31:57.176Z' },
];

const CONTINUED = OPEN_RECOVERIES.filter(({ release }) => release === LAST_RELEASE.name);

describeWithPostgres('a recovery that a release left open', () => {
  test.each(OPEN_RECOVERIES)('is shown by `status`, and can be given up ($release)', async ({ release, startedAt }) => {
    await using folder = await createTempFolder();
    const { run } = await unpack(
      { release, site: 'unfinished', startedAt },
      folder.path,
      `postgres://canton@localhost/participant?host=${folder.path}`,
    );
    expect(JSON.stringify(await run('status'))).toContain('RestoreUnfinished');
    expect(await run('restore', 'run', '--abandon')).toMatchObject({ code: 'ABANDONED' });
    expect(await run('restore', 'resume')).toMatchObject({ code: 'RESUMED', abandoned: [] });
    expect(JSON.stringify(await run('status'))).not.toMatch(/RestoreUnfinished|RECOVERY_OPEN/);
  });

  test.each(CONTINUED)('is continued to its end, with a new stop ($release)', async ({ release, startedAt }) => {
    await using stack = new AsyncDisposableStack();
    const { run, readCalls } = await startSite(stack, { release, site: 'unfinished', startedAt });

    expect(await run('backup')).toMatchObject({ code: 'RESTORE_UNFINISHED' });
    expect(await run('restore', 'run', '--vault', 'vault', '--fenced', '--done', 'additions-bank')).toEqual(
      expect.objectContaining({ code: 'RECOVERED', startedAt }),
    );
    expect(await readCalls()).toBe('stop\nstart\n');
  });
});

describeWithPostgres('a plan that the last release saved', () => {
  test('recovers the node from a dump with two jobs', async () => {
    const recording = { release: LAST_RELEASE.name, site: 'planned', startedAt: '2027-01-08T19:31:53.038Z' };
    await using stack = new AsyncDisposableStack();
    const { run, readCalls, query } = await startSite(stack, recording);

    const result = await run(
      'restore',
      'run',
      'restore.json',
      '--vault',
      'vault',
      '--fenced',
      '--done',
      'additions-bank',
    );

    expect(result).toMatchObject({ code: 'RECOVERED' });
    expect(await readCalls()).toBe('stop\nstart\n');
    expect(query('participant', 'SELECT count(DISTINCT id) FROM contracts')).toBe('20000');
  });
});
