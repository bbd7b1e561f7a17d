import { exec } from 'node:child_process';
import { mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import { Slot } from '#core/names.ts';
import { RestorePlan } from '#core/restore/plan.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { runSetBackupLocally } from '#features/backup/run-backup.ts';
import { openVaultConsole } from '#features/console/vault-console.ts';
import { requireNamedOrOnlyNode } from '#features/shared/config.ts';
import { prepareSetNode } from '#features/shared/nodes.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { getProtocol } from '#protocols/registry.ts';
import { runCli } from '../support/cli/cli.ts';
import { loadTestContext } from '../support/context.ts';
import {
  type BackrestRepository,
  createBackrestRepository,
  dropSpareDatabases,
  hasBackrest,
  SMALL_LOG,
} from '../support/postgres/pgbackrest.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { SCHEMA, startToySynchronizer, type ToySynchronizer } from '../support/restore/toy-synchronizer.ts';
import { testInLongRun } from '../support/seeds.ts';

const IS_ROOT = process.getuid?.() === 0;
const VIA = IS_ROOT ? 'runuser -u postgres --' : 'env';
const ROLES = ['app', 'participant'] as const;

const GONE = /expired or vanished/;

const suite = (): void => {
  let network: ToySynchronizer;
  let repository: BackrestRepository;
  let cwd = '';
  let env: Record<string, string | undefined>;
  let deployment = '';
  const getDataFolder = (role: (typeof ROLES)[number]) => join(network.server(role).socketDir, 'data');
  const formatPgCtl = (role: (typeof ROLES)[number]) =>
    `${VIA} ${network.server(role).tools}/pg_ctl -D ${getDataFolder(role)}`;
  const formatStopCommand = () => ROLES.map((role) => `${formatPgCtl(role)} stop || true`).join('; ');
  const run = async (...args: string[]) => {
    const { exit, stdout, stderr } = await runCli(args, { cwd, env });
    return { exit, text: stdout + stderr };
  };
  const succeed = async (...args: string[]) => {
    const { exit, text } = await run(...args);
    if (exit !== 0) throw new Error(`${args.join(' ')} exited with ${exit}: ${text}`);
    return text;
  };
  const getBackupFolder = (stanza: string) =>
    join(dirname(repository.environment.PGBACKREST_CONFIG), 'repo/backup', stanza);
  const listLabels = async (stanza: string) =>
    (await readdir(getBackupFolder(stanza))).filter((name) => /^\d/.test(name)).sort();
  const runAsPostgres = (command: string) =>
    promisify(exec)(`${VIA} sh -ec "$STEP"`, { cwd, env: { ...env, STEP: command } });
  const configure = (appStanza = 'app', via = VIA, more = 'backup: true') => {
    const component = (role: (typeof ROLES)[number], stanza: string = role) =>
      `${role === 'app' ? 'validator-app' : role}: { postgres: { url: { env: ${role.toUpperCase()} }, via: ${via}, pgbackrest: { stanza: ${stanza}, data: ${getDataFolder(role)}, ${more} } } }`;
    return writeFile(
      join(cwd, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
retention: { keepLast: 1 }
nodes:
  - { name: bank, protocol: splice, identities: { keptElsewhere: KMS }, ${deployment} components: { ${component('app', appStanza)}, ${component('participant')} } }
`,
    );
  };

  /** For what needs only one server. */
  const configureParticipant = async (fullEvery = '7 days') => {
    await configure('app', VIA, `backup: true, fullEvery: ${fullEvery}`);
    const file = join(cwd, 'ledgerhold.yaml');
    const both = await readFile(file, 'utf8');
    await writeFile(file, both.replace(/splice, .* participant: /, 'canton, components: { participant: '));
  };
  /** Each read covers the whole repository, so the backups of earlier tests go too. */
  const startAnew = async () => {
    await rm(join(cwd, 'vault'), { recursive: true });
    await runAsPostgres('pgbackrest --stanza=participant --repo1-retention-full=1 expire');
    await configureParticipant();
  };

  beforeAll(async () => {
    repository = await createBackrestRepository();
    network = await startToySynchronizer({ ...repository.settings, ...SMALL_LOG }, 200);
    for (const role of ROLES) await dropSpareDatabases(network.server(role));
    await repository.archive(new Map(ROLES.map((role) => [role, network.server(role)])));
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-physical-'));
    await promisify(exec)(`chmod 755 ${cwd}`);
    await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
    const passwords = ROLES.map((role) => `*:${network.server(role).port}:*:*:${network.server(role).password}\n`);
    await writeFile(join(cwd, 'pgpass'), passwords.join(''), { mode: 0o600 });
    if (IS_ROOT) await promisify(exec)(`chown postgres ${cwd}/pgpass`);
    const urls = ROLES.map((role) => [role.toUpperCase(), network.url(role)]);
    env = { ...process.env, ...repository.environment, PGPASSFILE: join(cwd, 'pgpass'), ...Object.fromEntries(urls) };
  });
  afterAll(async () => {
    await network.stop();
    await promisify(exec)(formatStopCommand());
    await network.end();
    for (const role of ROLES) await rm(network.server(role).socketDir, { recursive: true, force: true });
    await repository.remove();
    await rm(cwd, { recursive: true, force: true });
  });

  test('two databases on one server share a single pgBackRest backup', async () => {
    const server = network.server('participant');
    await promisify(exec)(
      `psql -Xq -c 'CREATE DATABASE app TEMPLATE postgres' -c '\\c app' -c "${SCHEMA.app}" ${server.url('postgres')}`,
    );
    // pgBackRest's own rule must not apply when we expire a backup.
    const options = { cwd, env: { ...env, APP: server.url('app'), PGBACKREST_REPO1_RETENTION_FULL: '1' } };
    const before = await listLabels('participant');
    for (const [slot, fullEvery] of Object.entries({ full: '1 second', incremental: '7 days', next: '1 second' })) {
      await configure('participant', VIA, `backup: true, fullEvery: ${fullEvery}`);
      await sleep(1100);
      expect(await runCli(['backup', '--slot', slot], options)).toMatchObject({
        exit: 0,
        stdout: expect.stringMatching(/finished.* \+ pgBackRest/),
      });
    }
    const ours = (await listLabels('participant')).slice(before.length);
    expect(ours.map((label) => label.at(-1))).toEqual(['F', 'I', 'F']);
    expect((await runCli(['prune', '--json'], options)).json()).toMatchObject({
      nodes: [{ expired: ['bank/1', 'bank/2'], busySnapshots: [] }],
    });
    expect(await listLabels('participant')).toEqual([...before, ours[2]]);
    const start = `sh -c 'psql -Xc "DELETE FROM events" "$DRILL_VALIDATOR_APP_URL" && psql -Xc "TABLE ledger" "$DRILL_PARTICIPANT_URL"'`;
    for (const args of [
      ['restore', 'test', '--start', start],
      ['restore', 'plan', '--set', 'latest', '--out', 'shared.json'],
    ])
      expect(await runCli(args, options)).toMatchObject({ exit: 0 });
    expect((await readFile(join(cwd, 'shared.json'), 'utf8')).match(/--type=immediate/g)).toHaveLength(1);
    expect((await runCli(['restore', 'plan', '--only', 'validator-app'], options)).stderr).toMatch(
      /VolumeShared|as a whole/,
    );

    await runAsPostgres(`pgbackrest --stanza=participant --set=${ours[2]} expire`);
    for (const command of ['list', 'verify'])
      expect(await runCli([command], options)).toMatchObject({ exit: 1, stdout: expect.stringMatching(GONE) });
    const unreachable = { cwd, env: { ...options.env, PGBACKREST_REPO1_PATH: join(cwd, 'not-mounted') } };
    expect(
      (await runCli(['restore', 'plan', '--set', 'latest', '--out', 'unseen.json'], unreachable)).stderr,
    ).toContain('cannot check whether');
    for (const [command, exit] of Object.entries({ list: 0, verify: 3 }))
      expect(await runCli([command], unreachable)).toMatchObject({
        exit,
        stdout: expect.stringContaining('cannot check whether'),
      });
    await rm(join(cwd, 'vault'), { recursive: true });
    await dropSpareDatabases(server, 'app');
  });

  test('a validator backed up under load is restored from pgBackRest', async () => {
    network.start();
    await network.oneEvent();
    await configure('typo');
    expect((await run('backup')).text).toMatch(/stanza typo: missing stanza path/);
    await configure('participant');
    expect((await run('backup')).text).toMatch(/belongs to another server/);
    if (IS_ROOT) {
      await configure('app', 'env');
      expect((await run('backup')).text).toMatch(/would run as root/);
    }
    await configure();
    await succeed('backup');
    await network.stop();
    await succeed('verify', '--deep');
    await succeed('restore', 'test');
    network.start();

    const ctx = await loadTestContext({ cwd, env });
    const prepared = await prepareSetNode(ctx, requireNamedOrOnlyNode(ctx.config, 'bank'));
    const lookupProtocol = (name: string) => ({
      ...getProtocol(name),
      order: [['participant', 'validator-app']] as const,
    });
    const deps = { clock: ctx.clock, env, signal: ctx.signal, onCapture: () => {}, lookupProtocol };
    await expect(
      runSetBackupLocally(ctx, prepared, { slot: Slot.parse('reversed'), reason: 'manual' }, deps),
    ).rejects.toThrow(/app .* participant /);

    await succeed('backup', '--slot', 'second');
    await network.stop();
    const labels = await listLabels('app');
    await succeed('prune');
    expect(await listLabels('app')).toEqual(labels);
    await rm(join(getBackupFolder('app'), labels.at(-1) ?? 'none'), { recursive: true });
    expect(await run('verify', '--deep')).toMatchObject({
      exit: 1,
      text: expect.stringMatching(GONE),
    });
    expect((await run('restore', 'plan', '--set', 'bank/2')).text).toMatch(GONE);

    expect((await run('status', '--json')).text).toMatch(/"backup": ?"bank\/1"/);
    const service = await openVaultConsole(ctx, { allowActions: false });
    expect((await service.readView('backups', { node: 'bank' })).data).toMatchObject({
      backups: [{ read: { state: 'bad', text: expect.stringMatching(GONE) } }, { read: { state: 'good' } }],
    });

    const starts = ROLES.map(async (role) => {
      const options = (await readFile(`${getDataFolder(role)}/postmaster.opts`, 'utf8')).replace(/^\S+/, '').trim();
      return `${formatPgCtl(role)} start -l ${getDataFolder(role)}.log -o ${quoteShellArg(options.replace(/"(archive_command=.*%p)"/, "'$1'"))}`;
    });
    const postgres = { start: (await Promise.all(starts)).join(' && '), stop: formatStopCommand() };
    deployment = `deployment: ${JSON.stringify({ commands: { start: 'true', stop: 'true', postgres } })},`;
    await configure();
    network.start();
    await network.oneEvent();
    await network.crash(ROLES);
    for (const role of ROLES) {
      const { socketDir } = network.server(role);
      await runAsPostgres(`mkdir ${socketDir}; echo ${role} > ${socketDir}/stanza`);
    }
    await succeed('restore', 'plan', '--to', '2100-01-01', '--out', 'plan.json');
    const plan = RestorePlan.parse(JSON.parse(await readFile(join(cwd, 'plan.json'), 'utf8')));
    expect(plan.set).toBe('bank/1');
    expect(plan.loses).toContainEqual(expect.stringContaining('--at latest'));
    await writeFile(repository.environment.PGBACKREST_CONFIG, '');
    if (IS_ROOT) await promisify(exec)(`chown postgres ${repository.environment.PGBACKREST_CONFIG}`);

    expect((await runCli(['restore', 'run', 'plan.json', '--fenced', '--json'], { cwd, env })).json()).toMatchObject({
      step: { id: 'additions-bank' },
    });
    expect(await network.forks()).toEqual([]);
    network.start();
    await network.oneEvent();
    await succeed('restore', 'run', '--fenced', '--done', 'additions-bank');
    await network.stop();
    expect(await succeed('restore', 'test')).toContain('bank/3');
    expect(await succeed('prune', '--damaged', '--verbose')).toMatch(/bank\/2 +removed/);
    await succeed('list');
  });

  // In the gate, the next test finds the damage by a read, and test/core/kinds has a failed restore test.
  testInLongRun(
    'after a full pgBackRest backup fails its restore test, the next backup is full, not incremental',
    async () => {
      await startAnew();
      await succeed('backup', '--slot', 'good');
      await configureParticipant('1 second');
      await sleep(1100);
      await succeed('backup', '--slot', 'damaged');
      await rm(join(getBackupFolder('participant'), (await listLabels('participant')).at(-1) ?? '', 'bundle/1'));
      await configureParticipant();
      await succeed('backup', '--slot', 'incremental');
      expect((await run('restore', 'test', '--set', 'bank/2')).text).toContain('is damaged');
      expect((await runCli(['prune', '--json'], { cwd, env })).json()).toMatchObject({
        ok: false,
        nodes: [{ expired: [] }],
      });
      expect((await run('status', '--json')).text).toMatch(/"backup": ?"bank\/1"/);
      expect(await succeed('restore', 'plan', '--to', '2100-01-01', '--out', 'older.json')).toMatch(/bank\/3.*damaged/);
      await succeed('backup', '--slot', 'repaired');
      expect((await listLabels('participant')).at(-1)).toMatch(/F$/);
      expect((await run('status', '--json')).text).toMatch(/"backup": ?"bank\/4"/);
    },
  );

  test('retention keeps the only sound full backup, also if the newer one was whole when it was last read', async () => {
    const readRecovery = async () =>
      Assessment.parse((await runCli(['status', '--json'], { cwd, env })).json()['assessment']).recovery;
    await startAnew();
    await succeed('backup', '--slot', 'sound');
    await configureParticipant('1 second');
    await sleep(1100);
    await succeed('backup', '--slot', 'rotting');
    await configureParticipant();
    await succeed('verify');
    expect(await readRecovery()).toMatchObject([{ backup: 'bank/2', read: { state: 'good' } }]);

    const bundle = join(getBackupFolder('participant'), (await listLabels('participant')).at(-1) ?? '', 'bundle');
    await rename(bundle, `${bundle}.away`);
    expect((await runCli(['prune', '--json'], { cwd, env })).json()).toMatchObject({
      ok: false,
      nodes: [{ expired: [] }],
    });
    expect(await readRecovery()).toMatchObject([{ backup: 'bank/1' }]);
    expect((await run('verify')).exit).toBe(1);
    await succeed('backup', '--slot', 'anew');
    expect((await listLabels('participant')).at(-1)).toMatch(/F$/);

    await rename(`${bundle}.away`, bundle);
    expect((await runCli(['prune', '--json'], { cwd, env })).json()).toMatchObject({
      ok: true,
      nodes: [{ expired: ['bank/1', 'bank/2'] }],
    });
  });
};

if (hasBackrest || process.env['CI'] !== undefined) describeWithPostgres('a validator backed up by pgBackRest', suite);
else describe.skip('a validator backed up by pgBackRest (it is not installed)', suite);
