import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { databaseCalls } from '#test/fakes/snapshots/databases.ts';
import { createFakeRds, type FakeRds } from '#test/fakes/snapshots/rds.ts';
import { holdStatus } from '#test/fakes/snapshots/state.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { listHaltNotes } from '#test/support/cli/halt-notes.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { createCantonNetwork } from '#test/support/sets/canton-databases.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

const PROGRAM = join(import.meta.dirname, '../../../../dist/ledgerhold.js');
const COMPONENTS = ['participant', 'mediator', 'sequencer'] as const;
const HEIGHT = 'SELECT max(height) FROM seq_block_height';

/** Adds a block to the sequencer's database, again and again. */
const WRITER = `INSERT INTO seq_block_height (height, latest_event_ts)
SELECT max(height) + 1, max(latest_event_ts) + 1 FROM seq_block_height \\watch 0.01
`;
const STOP = `[ ! -f pid ] || kill $(cat pid); rm -f pid
`;
/** Also notes the height at which the writer was stopped. */
const START = `[ ! -f pid ] || exit 0
"$TOOLS/psql" "$WRITTEN" -Atc '${HEIGHT}' > height
"$TOOLS/psql" "$WRITTEN" -f writer.sql > /dev/null 2>&1 &
echo $! > pid
`;

const configWith = (vault: string, source: (url: string) => string): string => `network: recorded
vault: { folder: ./${vault} }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: node-1
    protocol: canton
    quiesce: { stop: sh stop.sh, start: sh start.sh }
    components:
${COMPONENTS.map((each) => `      ${each}: { ${source(`url: { env: ${each.toUpperCase()} }`)} }`).join('\n')}
`;

describeWithPostgres('a backup that stops the writers of a Canton network’s databases', () => {
  let server: ThrowawayPostgres;
  let cwd = '';
  const env = () => ({
    ...process.env,
    TOOLS: server.tools,
    WRITTEN: server.url('sequencer'),
    ...Object.fromEntries(COMPONENTS.map((each) => [each.toUpperCase(), server.url(each)])),
  });
  const cli = (...args: string[]) => runCli(args, { cwd, env: env() });
  /** The state of each set. */
  const setsOf = async (ledgerhold: typeof cli): Promise<string[]> => {
    const { sets = [] } = (await ledgerhold('sets', '--json')).json() as {
      readonly sets?: { readonly state: string }[];
    };
    return sets.map(({ state }) => state);
  };
  const script = (name: string) => promisify(execFile)('sh', [name], { cwd, env: env() });
  const heightNow = async (): Promise<number> => {
    const client = await connectPostgres(server.url('sequencer'));
    try {
      return Number((await client.query<{ max: string }>(HEIGHT)).rows[0]?.max);
    } finally {
      await client.end();
    }
  };
  const writes = async (): Promise<boolean> => {
    const before = await heightNow();
    return pollUntilDefined(async () => (await heightNow()) > before || undefined, 'a new block');
  };

  beforeAll(async () => {
    server = await startTestPostgres();
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-quiesce-'));
    await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
    createCantonNetwork(server);
    for (const [name, lines] of Object.entries({ 'writer.sql': WRITER, 'stop.sh': STOP, 'start.sh': START })) {
      await writeFile(join(cwd, name), lines);
    }
    await writeFile(
      join(cwd, 'ledgerhold.yaml'),
      configWith('vault', (url) => `postgres: { ${url} }`),
    );
    await writeFile(
      join(cwd, 'in-rds.yaml'),
      configWith('rds-vault', (url) => `rds: ledger, positions: { ${url} }`),
    );
    await script('start.sh');
  });
  afterAll(async () => {
    await script('stop.sh');
    await server.stop();
    await rm(cwd, { recursive: true, force: true });
  });

  test('a cold backup stops the node, saves its final state, and restarts it', async () => {
    expect(await writes()).toBe(true);
    const { exit, stdout, stderr } = await cli('backup');
    expect([exit, stdout, stderr]).toEqual([0, expect.stringContaining('Backup node-1/'), expect.anything()]);
    const stoppedAt = (await readFile(join(cwd, 'height'), 'utf8')).trim();
    const { signed } = (await cli('show', 'latest', '--json')).json() as { signed: { facts: Record<string, string> } };
    expect(signed.facts).toMatchObject({
      'sequencer.secondsStopped': expect.stringMatching(/^\d+\.\d$/),
      'sequencer.quietAt': expect.any(String),
    });
    const shown = (await cli('show', 'latest', '--verbose')).stdout;
    expect(shown).toMatch(new RegExp(`block-height.*\\b${stoppedAt}\\b`));
    expect(await writes()).toBe(true);
    expect(await listHaltNotes(cwd, env())).toEqual([]);
    expect((await cli('verify', '--deep')).exit).toBe(0);
  });

  test('if a database still has a client after its node was stopped, the backup fails and restarts the node', async () => {
    const before = await setsOf(cli);
    const other = await connectPostgres(`${server.url('participant')}?application_name=forgotten`);
    const result = (await cli('backup', '--json')).json();
    await other.end();
    expect(result).toMatchObject({
      code: 'NOT_QUIET',
      error: { message: expect.stringMatching(/^participant was not quiet .* forgotten \(user postgres/) },
    });
    expect(await setsOf(cli)).toEqual(before);
    expect(await writes()).toBe(true);
  });

  test('services stopped for a backup are restarted after the backup is killed', async () => {
    await script('stop.sh');
    const folder = join(cwd, '.ledgerhold', 'halted');
    await mkdir(folder, { recursive: true });
    const note = { format: 'ledgerhold/halt/1', node: 'node-1', component: 'writers', at: '2026-11-21T07:00:00.000Z' };
    await writeFile(join(folder, 'node-1-writers.json'), JSON.stringify({ ...note, holder: null }));
    expect((await cli('doctor')).stdout).toContain('node-1 runs again: a backup had stopped it');
    expect(await writes()).toBe(true);
  });

  test('an interrupted backup that cannot restart the node’s services says that the node is down', async () => {
    const config = await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8');
    await writeFile(
      join(cwd, 'no-start.yaml'),
      config.replace('stop: sh stop.sh, start: sh start.sh', `stop: 'sh -c "sh stop.sh && sleep 3"', start: 'false'`),
    );
    const folder = join(cwd, '.ledgerhold', 'halted');
    await mkdir(folder, { recursive: true });
    const child = spawn(process.execPath, [PROGRAM, '--config', 'no-start.yaml', 'backup'], { cwd, env: env() });
    const printed = text(child.stderr);
    const over = once(child, 'exit');
    while (child.exitCode === null && (await readdir(folder)).length === 0) await sleep(20);
    child.kill('SIGINT');
    expect([await over, await printed]).toEqual([[130, null], expect.stringContaining('node-1 DOES NOT RUN')]);
    expect((await cli('doctor')).stdout).toContain('node-1 runs again');
    expect(await writes()).toBe(true);
  });

  describe('with all databases in one RDS instance', () => {
    const before = { ...process.env };
    let rds: FakeRds;
    let origin: Awaited<ReturnType<FakeRds['serve']>>;
    /** Whether RDS has finished the snapshots that are requested next. */
    let isFinished = true;
    const inRds = (...args: string[]) => cli('--config', 'in-rds.yaml', ...args);
    const created = () => rds.log.filter(({ action }) => action === 'CreateDBSnapshot').length;
    /** Does something once, when RDS makes the next snapshot. Resolves when that is done. */
    const duringSnapshot = (act: () => Promise<unknown>): Promise<unknown> => {
      const done = Promise.withResolvers<unknown>();
      let isRequested = false;
      rds.onCall(({ action }) => {
        if (isRequested) {
          rds.onCall(() => undefined);
          act().then(done.resolve, done.reject);
        }
        isRequested ||= action === 'CreateDBSnapshot';
        return undefined;
      });
      return done.promise;
    };
    const snapshots = () => [...rds.state.snapshots.keys()];

    beforeAll(async () => {
      const { hostname, port } = new URL(server.url('postgres'));
      rds = createFakeRds({
        now: () => new Date(),
        calls: {
          // One server stands for the instance, and for those that are restored.
          DescribeDBInstances: (params, fixture) => {
            for (const instance of fixture.instances.values()) {
              Object.assign(instance.shape, { Endpoint: { Address: hostname, Port: Number(port) } });
              instance.course = holdStatus('available');
            }
            return databaseCalls['DescribeDBInstances']?.(params, fixture) ?? {};
          },
        },
      });
      rds.addInstance('ledger');
      rds.state.course = () => () => (isFinished ? { status: 'available', percent: 100 } : { status: 'creating' });
      origin = await rds.serve();
      Object.assign(process.env, {
        AWS_ENDPOINT_URL_RDS: origin.origin,
        AWS_REGION: 'eu-central-1',
        AWS_EC2_METADATA_DISABLED: 'true',
        AWS_ACCESS_KEY_ID: 'key',
        AWS_SECRET_ACCESS_KEY: 'secret',
      });
    });
    afterAll(async () => {
      process.env = before;
      await origin?.[Symbol.asyncDispose]();
    });

    test('a cold backup of databases on one RDS instance takes one snapshot, restored as one instance', async () => {
      const made = created();
      const { exit, stdout, stderr } = await inRds('backup');
      const set = /Backup node-1\/(\d+)/.exec(stdout)?.[1];
      expect([exit, set, stderr]).toEqual([0, expect.any(String), expect.anything()]);
      expect(created()).toBe(made + 1);
      expect(await writes()).toBe(true);
      const stoppedAt = (await readFile(join(cwd, 'height'), 'utf8')).trim();
      expect((await inRds('show', 'latest', '--verbose')).stdout).toMatch(
        new RegExp(`block-height.*\\b${stoppedAt}\\b`),
      );
      expect(await inRds('verify', '--deep')).toMatchObject({ exit: 0, stdout: expect.stringMatching(/^Verified /) });
      expect(await inRds('restore', 'plan', '--set', 'latest', '--out', 'rds.json')).toMatchObject({ exit: 0 });
      const preview = await inRds('restore', 'apply', 'rds.json', '--dry-run', '--json');
      const copy = { identifier: `ledger-node-1-${set}`, step: { next: 'restore' } };
      expect(preview.json()).toMatchObject({ copies: COMPONENTS.map((component) => ({ component, ...copy })) });
    });

    test.each([
      ['stays', () => script('start.sh'), /connected, and may write: psql/],
      [
        'disconnects before RDS has finished',
        async () => {
          const client = await connectPostgres(server.url('sequencer'));
          await client.query(WRITER.slice(0, WRITER.indexOf('\\')));
          await client.end();
          isFinished = true;
        },
        /1 row was changed/,
      ],
    ])(
      'an RDS backup of a stopped node fails if a client connects during the snapshot and %s',
      async (_what, write, why) => {
        const before = await setsOf(inRds);
        isFinished = false;
        const written = duringSnapshot(write);
        const result = (await inRds('backup', '--json')).json();
        await written;
        isFinished = true;
        expect(result).toMatchObject({ code: 'NOT_QUIET', error: { message: expect.stringMatching(why) } });
        expect(await setsOf(inRds)).toEqual(before);
        expect(await writes()).toBe(true);
      },
    );

    test('after a killed backup, the node’s services are restarted and a new snapshot is taken', async () => {
      const child = spawn(process.execPath, [PROGRAM, '--config', 'in-rds.yaml', 'backup'], { cwd, env: env() });
      const over = once(child, 'exit');
      const killed = duringSnapshot(async () => child.kill('SIGKILL'));
      await Promise.all([killed, over]);
      const made = created();
      const { exit, stderr } = await inRds('backup');
      expect([exit, stderr]).toEqual([0, expect.stringContaining('node-1 runs again: a backup had stopped it')]);
      expect(created()).toBe(made + 1);
      expect(await writes()).toBe(true);
    });

    test('retention deletes an RDS snapshot together with its backup', async () => {
      const before = snapshots();
      expect(await inRds('backup')).toMatchObject({ exit: 0 });
      const [made = ''] = snapshots().filter((each) => !before.includes(each));
      expect(made).toMatch(/^ledgerhold-8-recorded-6-node-1-participant-/);
      const config = await readFile(join(cwd, 'in-rds.yaml'), 'utf8');
      await writeFile(join(cwd, 'in-rds.yaml'), `${config}retention: { keepLast: 1 }\n`);
      // Retention keeps the newest backup that was read, so the last one goes only after the new one is read.
      for (const command of [['serve', '--once'], ['verify'], ['serve', '--once']])
        expect(await inRds(...command)).toMatchObject({ exit: 0 });
      const states = await setsOf(inRds);
      expect([states.at(-1), new Set(states.slice(0, -1))]).toEqual(['kept', new Set(['expired'])]);
      expect(snapshots()).not.toContain(made);
      expect(await inRds('verify', '--all')).toMatchObject({ exit: 0 });
    });
  });
});
