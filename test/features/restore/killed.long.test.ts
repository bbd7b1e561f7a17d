import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { build } from 'esbuild';
import { restorePlannedDatabases } from '#features/restore/kinds/dump/load/restore.ts';
import { undoDatabaseRestores } from '#features/restore/kinds/dump/load/undo.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import type { CrashRequest } from '../../support/restore/apply-and-die.ts';
import { type RestoreFixture, startRestoreFixture } from '../../support/restore/fixture.ts';
import { onlyInLongRun } from '../../support/seeds.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';

/** Bundled once, because each test starts it. Below node_modules it finds the packages that it imports. */
const PROGRAM = join(import.meta.dirname, '../../../node_modules/.cache/apply-and-die.mjs');

/** Every point that a restore passes, and how far it is then. */
const POINTS = [
  ...onlyInLongRun(['restoring validator-app', 1]),
  ...onlyInLongRun(['restoring participant', 1]),
  ['restoring participant', 2],
  ...onlyInLongRun(['checked validator-app', 1]),
  ['checked participant', 1],
  ['in-place validator-app', 1],
  ['in-place participant', 1],
] as const;

describeWithPostgres('a restore that is killed', () => {
  let fixture: RestoreFixture;
  beforeAll(async () => {
    const entryPoints = [join(import.meta.dirname, '../../support/restore/apply-and-die.ts')];
    await build({ entryPoints, outfile: PROGRAM, bundle: true, platform: 'node', format: 'esm', packages: 'external' });
    fixture = await startRestoreFixture();
    // What is restored has been stopped: its load, and who carried it.
    await fixture.network.load.stop();
  });
  afterAll(() => fixture.stop());

  async function killedAt(name: string, at: string, count: number) {
    const { plan, options } = await fixture.target(name);
    const urls = Object.fromEntries(
      plan.components.map(({ component }) => [
        component,
        component === 'identities' ? '' : options.source(component).url,
      ]),
    );
    const doom: CrashRequest = {
      plan,
      urls,
      at,
      count,
      vault: join(fixture.folder, 'vault'),
      publicKey: fixture.keys.publicKey,
      identity: fixture.identity,
    };
    const child = spawn(process.execPath, [PROGRAM], {
      stdio: ['pipe', 'inherit', 'inherit'],
    });
    child.stdin.end(JSON.stringify(doom));
    const [, signal] = await once(child, 'exit');
    expect(signal).toBe('SIGKILL');
    return { plan, options };
  }

  const ledgerEnd = async (database: string) => {
    const client = await connectPostgres(fixture.network.server.url(database));
    const { rows } = await client.query<{ end: string }>(
      'SELECT ledger_end::text AS end FROM participant.lapi_parameters',
    );
    await client.end();
    return rows;
  };

  test.each(POINTS)('a restore killed at step "%s" (occurrence %i) continues when run again', async (at, count) => {
    const name = `on_${POINTS.findIndex((point) => point[0] === at && point[1] === count)}`;
    const { plan, options } = await killedAt(name, at, count);
    expect((await eventually(() => restorePlannedDatabases(plan, options))).map(({ keptAs }) => keptAs)).toEqual([
      `${name}_app_before_validator-1-1`,
      `${name}_participant_before_validator-1-1`,
    ]);
    expect(await ledgerEnd(`${name}_participant`)).toHaveLength(1);
    expect(await fixture.databases(name)).toHaveLength(4);
  });

  test.each(POINTS)('a restore killed at step "%s" (occurrence %i) can be undone', async (at, count) => {
    const name = `back_${POINTS.findIndex((point) => point[0] === at && point[1] === count)}`;
    const { plan, options } = await killedAt(name, at, count);
    await eventually(() => undoDatabaseRestores(plan, options));
    const left = await fixture.databases(name);
    expect(left).toEqual(expect.arrayContaining([`${name}_app`, `${name}_participant`]));
    expect(left.filter((database) => database.includes('_before_'))).toEqual([]);
    await expect(ledgerEnd(`${name}_participant`)).rejects.toThrow('lapi_parameters');
  });
});

/** The server notices that a killed client is gone when it next writes to it; until then the database is in use. */
function eventually<T>(work: () => Promise<T>): Promise<T> {
  const look = () =>
    work().catch((error: unknown) => {
      if (error instanceof Error && IN_USE.includes(error.name)) return undefined;
      throw error;
    });
  return pollUntilDefined(look, 'a server that knows that its client is gone', 250);
}

const IN_USE = ['TargetInUse', 'RestoreRunning', 'PostgresToolFailed'];
