import { existsSync } from 'node:fs';
import { copyFile, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { listLastRuns, openJournal } from '#features/restore/records/journal.ts';
import type { toRecoveryRunJson } from '#features/restore/run/json.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { splitShellWords } from '#io/process/shell-words.ts';
import type { CliOptions } from '#test/support/cli/cli.ts';
import { runCli } from '#test/support/cli/cli.ts';
import type { CliFixture } from '#test/support/cli/fixture.ts';
import { readText, startCliFixture, waitForResult } from '#test/support/cli/fixture.ts';
import { loadTestContext } from '#test/support/context.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';
import { findNewestSetSeq } from '#vault/logs/manifests.ts';
import { readEvidenceWithKeys } from '#vault/records/evidence.ts';

/** Notes each call, and plays a cluster whose pods are this test's toy. */
const KUBECTL = `#!/bin/sh
case "$*" in
*jsonpath*) echo "example/canton-participant:\${INSTALLED:-0.6.14}";;
*scale*) echo "\${*#*scale }" >> "$CALLS"
  case "$*" in *"\${FAIL:-never}"*) echo 'quota exceeded' >&2; exit 1;; *"\${KILL:-never}"*) kill -9 "$(cat "$CALLS.pid")";; esac;;
esac
`;
const KEY = ['--identity', 'identity.txt'];
const NOTHING_ADDED = ['--done', 'additions-validator-1'];

describeWithPostgres('`restore run` of a Splice validator in Kubernetes', () => {
  let fixture: CliFixture;
  let env: Record<string, string>;
  let calls = '';
  let started: Promise<void> | undefined;

  const onStderr = (text: string) => {
    if (/→ .*Start validator-1 without/.test(text)) started ??= fixture.network.resume();
  };
  const run = (args: readonly string[], more: Partial<CliOptions> = {}) =>
    runCli(args, { cwd: fixture.folder, onStderr, ...more, env: { ...process.env, ...env, ...more.env } });
  const restore = async (args: readonly string[] = [], more: Partial<CliOptions> = {}) => {
    const { exit, json } = await run(
      ['restore', 'run', ...args, ...KEY, '--timeout', '2 minutes', '--fenced', '--json'],
      more,
    );
    return { exit, ...json() } as Partial<ReturnType<typeof toRecoveryRunJson>> & { exit: number };
  };
  const readCalls = async () => (await readFile(calls, 'utf8')).match(/--replicas.*/g) ?? [];
  async function query(database: string, sql: string): Promise<unknown[]> {
    const client = await connectPostgres(fixture.network.server.url(database));
    try {
      return (await client.query(sql)).rows;
    } finally {
      await client.end();
    }
  }
  async function startNode(): Promise<void> {
    await (started ??= fixture.network.resume());
  }

  beforeAll(async () => {
    fixture = await startCliFixture();
    await mkdir(join(fixture.folder, 'bin'));
    await writeFile(join(fixture.folder, 'bin/kubectl'), KUBECTL, { mode: 0o755 });
    calls = join(fixture.folder, 'calls');
    env = { ...fixture.env, CALLS: calls, PATH: `${fixture.folder}/bin:${process.env['PATH']}` };
    const deployment =
      'deployment: { kubernetes: { namespace: validator, deployments: [validator-app, participant] } }';
    await fixture.config('ledgerhold.yaml', `${fixture.yaml}    ${deployment}\n`);
    expect(await run(['backup'])).toMatchObject({ exit: 0 });
  });
  beforeEach(async () => {
    await started;
    started = undefined;
    await fixture.network.halt();
    await writeFile(calls, '');
  });
  afterAll(() => fixture.stop());

  test('stops nothing without a confirmation or approval, with the wrong key, or with another version installed', async () => {
    expect(await run(['restore', 'run', ...KEY])).toMatchObject({ exit: 5 });
    expect(await run(['restore', 'run', ...KEY], { ask: async () => 'yes' })).toMatchObject({ exit: 5 });
    await writeFile(join(fixture.folder, 'other.txt'), (await generateAgeIdentity()).identity);
    expect(await run(['restore', 'run', '--fenced', '--identity', 'other.txt'])).toMatchObject({ exit: 2 });
    expect(await run(['restore', 'run', '--identity', 'typo.txt'])).toMatchObject({ exit: 2 });
    expect((await run(['restore', 'run', 'validator-1'])).stderr).toContain('--node validator-1');
    expect(await restore(['--skip', 'compare'])).toMatchObject({ exit: 2 });
    expect(await restore(['--done', 'version-validator-1'], { env: { INSTALLED: '0.5.0' } })).toMatchObject({
      exit: 3,
      step: { id: 'version-validator-1', state: 'not-done' },
    });
    expect((await run(['status', '--json'])).stdout).toContain('RECOVERY_OPEN');
    expect(await restore(['--abandon'])).toMatchObject({ exit: 0 });
    const yaml = await readText(fixture, 'ledgerhold.yaml');
    const two = await fixture.config('two.yaml', `${yaml}restore: { people: 2 }\n`);
    expect(await restore(['--config', two, '--done', 'approve'])).toMatchObject({ exit: 3, step: { id: 'approve' } });
    expect(await restore(['--abandon'])).toMatchObject({ exit: 0 });
    expect(await readCalls()).toEqual([]);
  });

  test('runs no text of a plan, refuses a later edit of it, and continues after a failed start', async () => {
    await run(['restore', 'plan', '--out', 'plan.json']);
    const file = join(fixture.folder, 'plan.json');
    const plan = (await readFile(file, 'utf8')).replaceAll('kubectl', 'touch edited; kubectl');
    await writeFile(file, plan);
    // The data step by hand, out of order.
    expect(await run(['restore', 'apply', 'plan.json', '--fenced', ...KEY])).toMatchObject({ exit: 0 });
    expect(await restore(['plan.json'])).toMatchObject({
      exit: 3,
      step: { id: 'additions-validator-1', state: 'unknown' },
    });
    expect((await run(['backup', '--json'])).json()).toMatchObject({ code: 'RESTORE_UNFINISHED' });
    expect((await run(['restore', 'check', 'plan.json', '--json'])).json()['steps']).toContainEqual(
      expect.objectContaining({ id: 'start-validator-1', state: 'not-done' }),
    );
    await writeFile(file, plan.replace('touch', 'echo'));
    expect(await restore()).toMatchObject({ exit: 5, code: 'RECOVERY_CONFLICT' });
    await writeFile(file, plan);
    expect(await restore(NOTHING_ADDED, { env: { FAIL: 'replicas=1' }, onStderr: () => {} })).toMatchObject({
      exit: 4,
      code: 'STEP_FAILED',
    });
    await startNode();
    expect(await restore()).toMatchObject({ exit: 0, code: 'RECOVERED', applied: [] });
    expect(existsSync(join(fixture.folder, 'edited'))).toBe(false);
    expect(await restore(['plan.json'])).toMatchObject({ code: 'PLAN_OUTDATED' });
  });

  test('continues after kills, with the plan from the vault', async () => {
    for (const KILL of ['replicas=0', 'replicas=1']) {
      const child = fixture.start(['restore', 'run', '--fenced', '--out', 'killed.json', ...KEY, ...NOTHING_ADDED], {
        ...env,
        KILL,
      });
      await writeFile(`${calls}.pid`, String(child.pid));
      expect(await waitForResult(child)).toMatchObject({ status: null });
    }
    await rm(join(fixture.folder, 'killed.json'));
    await startNode();
    expect(await restore()).toMatchObject({ exit: 0, applied: [] });
  });

  test('counts as a restore test of its backup only when it has finished', async () => {
    const ctx = await loadTestContext({ cwd: fixture.folder, env });
    const [vault, keys] = await Promise.all([ctx.openVault(), ctx.readTrustedKeys()]);
    const seq = await findNewestSetSeq(vault, 'validator-1');
    const listTested = async () =>
      (await readEvidenceWithKeys(vault, keys, 'validator-1', new Date())).restores.map((each) => each.seq);
    expect(await restore()).toMatchObject({ step: { id: 'additions-validator-1' }, applied: [expect.anything()] });
    expect(await listTested()).not.toContain(seq);
    await startNode();
    expect(await restore(NOTHING_ADDED)).toMatchObject({ code: 'RECOVERED' });
    expect(await listTested()).toContain(seq);
  });

  test('starts nothing if the restore was undone meanwhile', async () => {
    const { plan = '' } = await restore();
    expect(await run(['restore', 'apply', plan, '--fenced', '--undo'])).toMatchObject({ exit: 0 });
    expect(await restore(NOTHING_ADDED)).toMatchObject({ exit: 5, code: 'RECOVERY_CONFLICT' });
    expect(await readCalls()).toHaveLength(1);
    expect(await restore(['--abandon'])).toMatchObject({ exit: 0 });
  });

  test('starts nothing if a restored database was lost again, and restores it after --abandon', async () => {
    expect(await restore()).toMatchObject({ step: { id: 'additions-validator-1' } });
    await query('postgres', 'DROP DATABASE participant');
    await query('postgres', 'CREATE DATABASE participant');
    expect(await restore(NOTHING_ADDED)).toMatchObject({ exit: 5, code: 'RECOVERY_CONFLICT' });
    expect(await readCalls()).toHaveLength(1);
    expect(await restore(['--abandon'])).toMatchObject({ exit: 0 });
    expect(await restore(NOTHING_ADDED)).toMatchObject({ exit: 0, applied: [expect.anything()] });
  });

  test('takes over from a lost machine, with a node in Docker Compose', async () => {
    await writeFile(join(fixture.folder, 'bin/docker'), '#!/bin/sh\necho "$*" >> "$CALLS"\n', { mode: 0o755 });
    const compose = `{ dir: ., stop: 'echo stop >> calls', start: 'echo start >> calls' }`;
    const config = await fixture.config('compose.yaml', `${fixture.yaml}    deployment: { compose: ${compose} }\n`);
    expect(await restore(['--config', config])).toMatchObject({ step: { id: 'version-validator-1' } });
    const ctx = await loadTestContext({ cwd: fixture.folder, env });
    for (const entry of await listLastRuns(ctx))
      await openJournal(ctx, entry).save({ state: 'running', holder: 'lost-machine/1/1/1/1/1' });
    const args = ['--config', config, '--done', 'version-validator-1'];
    expect(await restore(args)).toMatchObject({ exit: 5, code: 'RECOVERY_RUNNING' });
    expect(await restore(['--take-over', ...args])).toMatchObject({ step: { id: 'additions-validator-1' } });
    await startNode();
    expect(await restore(['--config', config, ...NOTHING_ADDED])).toMatchObject({ exit: 0 });
    expect((await readFile(calls, 'utf8')).match(/^(stop|start|compose (up|down))/gm)).toEqual([
      'stop',
      'compose up',
      'compose down',
      'start',
    ]);
  });

  test('runs a plain start command once, and takes no psql for the node', async () => {
    const commands = `{ stop: 'true', start: 'echo start >> calls' }`;
    const config = await fixture.config('commands.yaml', `${fixture.yaml}    deployment: { commands: ${commands} }\n`);
    const args = ['restore', 'run', '--config', config, ...KEY, '--fenced', '--json', '--timeout', '1s'];
    const goOn = async () => (await run([...args, ...NOTHING_ADDED])).json();
    expect((await run(args)).json()).toMatchObject({ step: { id: 'additions-validator-1' } });
    await using stack = new AsyncDisposableStack();
    const client = stack.adopt(await connectPostgres(fixture.network.server.url('participant')), (each) => each.end());
    // A person has started only the participant.
    expect(await goOn()).toMatchObject({ step: { id: 'start-validator-1', by: 'person' } });
    await client.query(`SET application_name = 'psql'`);
    expect(await goOn()).toMatchObject({ step: { id: 'start-validator-1', by: 'commands' } });
    expect(await goOn()).toMatchObject({ step: { id: 'start-validator-1', by: 'person' } });
    await startNode();
    expect(await restore(['--config', config])).toMatchObject({ exit: 0 });
    expect(await readFile(calls, 'utf8')).toBe('start\n');
  });

  test('on a terminal it asks, refuses a second person, and starts the participant before its app', async () => {
    let second: unknown;
    const ask = async (question: string) => {
      if (question.includes('Type')) return 'validator-1';
      second = await restore();
      return 'yes';
    };
    const result = await run(['restore', 'run', ...KEY], { ask });
    expect(result).toMatchObject({ exit: 0 });
    expect(second).toMatchObject({ exit: 5, code: 'RECOVERY_RUNNING' });
    expect(await readCalls()).toEqual([
      '--replicas=0 deployment/validator-app deployment/participant',
      '--replicas=1 deployment/participant',
      '--replicas=1 deployment/validator-app',
    ]);
  });

  test('holds the app back until the participant has a package that the old database shows', async () => {
    const add = (id: string) =>
      query('participant', `INSERT INTO par_daml_packages VALUES (repeat('${id}', 64), 'loans', '1.${id}')`);
    await query('participant', 'CREATE TABLE par_daml_packages (package_id text, name text, version text)');
    await add('1');
    await run(['backup', '--slot', 'with-packages']);
    expect((await run(['restore', 'plan', '--out', 'early.json', '--json'])).stdout).not.toContain(
      'additions-validator-1',
    );
    await add('2');
    expect(await restore(['early.json'])).toMatchObject({ code: 'PLAN_OUTDATED' });
    expect(await readCalls()).toEqual([]);
    expect(await restore()).toMatchObject({ step: { id: 'offline-validator-1' } });
    // A supervisor starts it before it is kept from connecting.
    await startNode();
    const restart = (text: string) => {
      if (/→ .*Stop validator-1/.test(text)) started = fixture.network.halt();
      if (/→ .*Start validator-1 without/.test(text)) started = started?.then(() => fixture.network.resume());
    };
    expect(await restore([...NOTHING_ADDED, 'offline-validator-1'], { onStderr: restart })).toMatchObject({
      step: { id: 'additions-validator-1', state: 'not-done', detail: expect.stringContaining('loans-1.2') },
    });
    expect((await readCalls()).filter((call) => call.startsWith('--replicas=0'))).toHaveLength(2);
    expect(await readCalls()).not.toContain('--replicas=1 deployment/validator-app');
    await add('2');
    expect(await restore(['--done', 'connect-validator-1'])).toMatchObject({ exit: 0 });
  });

  test('refuses its plan if the node adds a package before it stops, and `restore apply` warns of that', async () => {
    const sql = `INSERT INTO par_daml_packages VALUES (repeat('3', 64), 'loans', '1.3')`;
    const stop = `psql -Xc "${sql}" '${fixture.network.server.url('participant')}'`;
    const deployment = JSON.stringify({ commands: { stop, start: 'false' } });
    const config = await fixture.config('late.yaml', `${fixture.yaml}    deployment: ${deployment}\n`);
    expect(await restore(['--config', config, '--out', 'late.json'])).toMatchObject({
      code: 'RECOVERY_CONFLICT',
      error: { message: expect.stringContaining('loans-1.3') },
    });
    await restore(['--abandon']);
    await run(['restore', 'plan', '--out', 'again.json']);
    expect((await run(['restore', 'apply', 'late.json', '--fenced', ...KEY])).stderr).toContain('loans-1.3');
    expect(await restore(['again.json'])).toMatchObject({ step: { id: 'offline-validator-1' } });
    expect((await run(['restore', 'run', '--abandon'])).stderr).toContain('loans-1.3');
  });

  test('comes back from the recovery page and the key, after the loss of the databases and of our machine', async () => {
    await run(['init', '--page']);
    const page = await readText(fixture, 'ledgerhold-recovery.txt');
    const cwd = join(fixture.folder, 'new-machine');
    await mkdir(cwd);
    await copyFile(join(fixture.folder, 'identity.txt'), join(cwd, 'identity.txt'));
    for (const name of await readdir(fixture.folder))
      if (!['vault', 'bin', 'new-machine'].includes(name)) await rm(join(fixture.folder, name), { recursive: true });
    for (const name of ['participant', 'validator', 'cantonnet']) await query('postgres', `DROP DATABASE ${name}`);
    const commands = page.match(/(?<=^ {2}ledgerhold ).*/gm) ?? [];
    expect(commands).toHaveLength(2);
    const ask = async (question: string) => (question.includes('Type') ? 'validator-1' : 'yes');
    // The vault knows from the abandoned run that the backup lacks this package.
    let uploaded: Promise<unknown> | undefined;
    const upload = (text: string) => {
      onStderr(text);
      if (started !== undefined && text.includes('loans-1.3'))
        uploaded ??= query('participant', `INSERT INTO par_daml_packages VALUES (repeat('3', 64), 'loans', '1.3')`);
    };
    for (const command of commands)
      expect(await run(splitShellWords(command), { cwd, ask, onStderr: upload })).toMatchObject({ exit: 0 });
    expect(await uploaded).toBeDefined();
    expect(await query('cantonnet', 'SELECT 1')).toHaveLength(1);
    expect(await run(['verify', '--all'], { cwd })).toMatchObject({ exit: 0 });
  });
});
