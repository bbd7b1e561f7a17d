import { existsSync } from 'node:fs';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import { TableSender } from '#io/postgres/restores/table-sender.ts';
import { runCli } from '../../support/cli/cli.ts';
import { type CliFixture, runJson, startCliFixture } from '../../support/cli/fixture.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';

const IDENTITY = ['--identity', 'identity.txt'];
const BACKUP_MS = 600_000;
const MATCHES = String.raw`[\d,]+ tables, \d\d,\d{3} rows and all positions match`;

describeWithPostgres('what a restore says about its backup', () => {
  let fixture: CliFixture;

  const runForText = (...args: string[]) =>
    runCli(args, { cwd: fixture.folder, env: { ...process.env, ...fixture.env } });

  async function query(sql: string): Promise<unknown[]> {
    const client = await connectPostgres(fixture.network.participantUrl);
    const { rows } = await client.query(sql);
    await client.end();
    return rows;
  }

  /** Plants a bug that reports a batch as sent. */
  function loseRowsOfPayments(): void {
    // oxlint-disable-next-line typescript/unbound-method
    const { sendText } = TableSender.prototype;
    jest.spyOn(TableSender.prototype, 'sendText').mockImplementation(async function (this: TableSender, rows) {
      return this.step.entry.tag === 'payments' ? undefined : sendText.call(this, rows);
    });
  }

  /** A row is written after the participant's snapshot, and the clock then jumps from ten minutes ago to now. */
  async function backUpSlowly(): Promise<void> {
    const { folder, yaml, env, network } = fixture;
    const tools = join(folder, 'tools');
    const written = join(folder, 'written');
    const write = `'${network.server.tools}/psql' -qc 'INSERT INTO public.payments VALUES (0)' '${network.participantUrl}'`;
    const script = `#!/bin/sh
      case "$*" in *--snapshot*) ${write} >&2 && : > '${written}' ;; esac
      exec '${network.server.tools}/pg_dump' "$@"`;
    await mkdir(tools);
    await writeFile(join(tools, 'pg_dump'), script, { mode: 0o755 });
    await symlink(join(network.server.tools, 'psql'), join(tools, 'psql'));
    const config = await fixture.config('slow.yaml', yaml.replace('PARTICIPANT_DB_URL }', `$&, tools: '${tools}'`));

    const now = () => new Date(Date.now() - (existsSync(written) ? 0 : BACKUP_MS));
    const { json } = await runJson(['backup', '--config', config], {
      cwd: folder,
      env: { ...process.env, ...env },
      now,
    });
    expect(json).toMatchObject({ code: 'SEALED' });
  }

  beforeAll(async () => {
    fixture = await startCliFixture({ megabytes: 0 });
    const deployment = `    deployment: { commands: { stop: 'true', start: 'true' } }\n`;
    await writeFile(join(fixture.folder, 'ledgerhold.yaml'), fixture.yaml + deployment);
    await query('CREATE TABLE public.payments AS SELECT generate_series(1, 60000) AS id');
    await backUpSlowly();
    await fixture.network.halt();
  });
  afterEach(() => void jest.restoreAllMocks());
  afterAll(() => fixture.stop());

  test('every statement of age and loss counts from the start of a slow backup', async () => {
    const shown = (await fixture.run(['show', 'validator-1/1'])).json;
    const point = String(shown['recoveryPoint']);
    const taken = /, taken 1\d min.* ago/;
    expect(Date.parse(String(shown['sealedAt'])) - Date.parse(point)).toBeGreaterThanOrEqual(BACKUP_MS);

    const plan = await runForText('restore', 'plan', '--out', 'slow.json');
    const status = await fixture.run(['status']);
    const { json: run } = await fixture.run(['restore', 'run', '--dry-run', ...IDENTITY]);

    expect(plan.stdout).toContain(`from validator-1/1, taken ${point}`);
    expect(status.json).toMatchObject({ nodes: [{ last: { recoveryPoint: point } }] });
    expect(run['summary']).toContainEqual(expect.stringMatching(taken));
    expect(run['loses']).toContainEqual(expect.stringContaining(`the changes after ${point.slice(0, 19)}Z (1`));
  });

  test('a restore test that loses rows leaves the backup untested, and usable', async () => {
    loseRowsOfPayments();

    const tested = await fixture.run(['restore', 'test', ...IDENTITY]);

    expect(tested).toMatchObject({ status: 3, json: { outcome: 'unknown' } });
    expect(tested.json).not.toHaveProperty('compared');
    expect(tested.stdout).toContain('table public.payments has 60,000 rows in the dump');
    expect((await fixture.run(['restore', 'plan', '--out', 'plan.json'])).json).toMatchObject({ set: 'validator-1/1' });
  });

  test.each(['apply', 'run'])(
    '`restore %s` that loses rows fails, and leaves the old database in place',
    async (verb) => {
      loseRowsOfPayments();

      const { status, json } = await fixture.run(['restore', verb, 'plan.json', '--fenced', ...IDENTITY]);

      expect([status, json.error?.name]).toEqual([3, 'RowCountDiffers']);
      expect(json.error?.remedy).toContain('pg_restore');
      expect(await query('SELECT count(*) FROM public.payments')).toEqual([{ count: '60001' }]);
      expect((await fixture.run(['list'])).json).not.toMatchObject({ sets: [{ isDamaged: true }] });
    },
  );

  test('without the bug, the same recovery goes on, and says what it has compared', async () => {
    const { stdout, stderr } = await runForText('restore', 'run', 'plan.json', '--fenced', ...IDENTITY);

    expect(stdout + stderr).toMatch(new RegExp(`participant: ${MATCHES}`));
    expect(await query('SELECT count(*) FROM public.payments')).toEqual([{ count: '60000' }]);
  });

  test('a restore test that passes says what it has compared', async () => {
    const { stdout } = await runForText('restore', 'test', ...IDENTITY);

    expect(stdout).toMatch(new RegExp(`^validator-1/1 passed its restore test: ${MATCHES}\\.$`, 'm'));
  });
});
