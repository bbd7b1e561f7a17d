import { exec } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { Slot } from '../../src/core/names.ts';
import { RestorePlan } from '../../src/core/restore/plan.ts';
import { runSetBackupLocally } from '../../src/features/backup/run-backup.ts';
import { requireNamedOrOnlyNode } from '../../src/features/shared/config.ts';
import { prepareNodeDatabasesAndOrder } from '../../src/features/shared/nodes.ts';
import type { ServerProcess } from '../../src/io/postgres/servers/process.ts';
import { generateSigningKeyFile } from '../../src/local/key-file-signer.ts';
import { getProtocol } from '../../src/protocols/registry.ts';
import { runCli } from '../support/cli/cli.ts';
import { loadTestContext } from '../support/context.ts';
import { type BackrestRepository, createBackrestRepository, hasBackrest } from '../support/postgres/archived.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { pollUntilDefined } from '../support/processes.ts';
import { SCHEMA, startToySynchronizer, type ToySynchronizer } from '../support/restore/toy-synchronizer.ts';

const IS_ROOT = process.getuid?.() === 0;
const VIA = IS_ROOT ? 'runuser -u postgres --' : 'env';
const ROLES = ['app', 'participant'] as const;
const OK = { exit: 0, text: expect.any(String) };

const suite = (): void => {
  let network: ToySynchronizer;
  let repository: BackrestRepository;
  let cwd = '';
  let env: Record<string, string | undefined>;
  const restored: ServerProcess[] = [];
  const run = async (...args: string[]) => {
    const { exit, stdout, stderr } = await runCli(args, { cwd, env });
    return { exit, text: stdout + stderr };
  };
  const getBackupFolder = (stanza: string) =>
    join(dirname(repository.environment.PGBACKREST_CONFIG), 'repo/backup', stanza);
  const listLabels = async (stanza: string) =>
    (await readdir(getBackupFolder(stanza))).filter((name) => /^\d/.test(name)).sort();
  const configure = (appStanza = 'app', via = VIA) => {
    const component = (role: (typeof ROLES)[number], stanza: string = role) =>
      `${role === 'app' ? 'validator-app' : role}: { postgres: { url: { env: ${role.toUpperCase()} }, via: ${via}, pgbackrest: { stanza: ${stanza}, data: ${cwd}/${role}, backup: true } } }`;
    return writeFile(
      join(cwd, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
retention: { keepLast: 1 }
nodes:
  - { name: bank, protocol: splice, identities: { keptElsewhere: KMS }, components: { ${component('app', appStanza)}, ${component('participant')} } }
`,
    );
  };

  beforeAll(async () => {
    repository = await createBackrestRepository();
    network = await startToySynchronizer(repository.settings);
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
    for (const server of restored) await server.stop();
    await network.end();
    await repository.remove();
    await rm(cwd, { recursive: true, force: true });
  });

  test('takes one backup for two databases of one server', async () => {
    const server = network.server('participant');
    await promisify(exec)(
      `psql -Xq -c 'CREATE DATABASE app' -c '\\c app' -c "${SCHEMA.app}" ${server.url('postgres')}`,
    );
    await configure('participant');
    const options = { cwd, env: { ...env, APP: server.url('app') } };
    const before = await listLabels('participant');
    for (const args of [['backup'], ['restore', 'test'], ['restore', 'plan', '--out', 'shared.json']])
      expect(await runCli(args, options)).toMatchObject({ exit: 0 });
    expect(await listLabels('participant')).toHaveLength(before.length + 1);
    expect((await readFile(join(cwd, 'shared.json'), 'utf8')).match(/--type=immediate/g)).toHaveLength(1);
    expect((await runCli(['restore', 'plan', '--only', 'validator-app'], options)).stderr).toMatch(
      /VolumeShared|as a whole/,
    );
    await rm(join(cwd, 'vault'), { recursive: true });
  });

  test('is backed up under load, refused in the wrong order, and restored by the printed steps', async () => {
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
    expect(await run('backup')).toEqual(OK);
    expect(await run('verify', '--deep')).toEqual(OK);
    expect(await run('restore', 'test')).toEqual(OK);

    const ctx = await loadTestContext({ cwd, env });
    const prepared = await prepareNodeDatabasesAndOrder(ctx, requireNamedOrOnlyNode(ctx.config, 'bank'));
    const lookupProtocol = (name: string) => ({
      ...getProtocol(name),
      order: [['participant', 'validator-app']] as const,
    });
    const deps = { clock: ctx.clock, env, signal: ctx.signal, onCapture: () => {}, lookupProtocol };
    await expect(
      runSetBackupLocally(ctx, prepared, { slot: Slot.parse('reversed'), reason: 'manual' }, deps),
    ).rejects.toThrow(/app .* participant /);

    expect(await run('backup', '--slot', 'second')).toEqual(OK);
    const labels = await listLabels('app');
    expect(await run('prune')).toEqual(OK);
    expect(await listLabels('app')).toEqual(labels);
    await rm(join(getBackupFolder('app'), labels.at(-1) ?? 'none'), { recursive: true });
    expect(await run('verify', '--deep')).toMatchObject({
      exit: 1,
      text: expect.stringMatching(/expired or vanished/),
    });
    expect((await run('restore', 'plan', '--set', 'bank/2')).text).toMatch(/expired or vanished/);

    expect((await run('status', '--json')).text).toMatch(/"backup": ?"bank\/1"/);

    await network.crash(ROLES);
    expect(await run('restore', 'plan', '--out', 'first.json')).toEqual(OK);
    const plan = RestorePlan.parse(JSON.parse(await readFile(join(cwd, 'first.json'), 'utf8')));
    expect(plan.set).toBe('bank/1');
    for (const role of ROLES) {
      const command = plan.deployment.stop.find((step) => step.run.includes(`--stanza=${role} `))?.run ?? '';
      await promisify(exec)(command, { env });
      const server = await repository.start(network.server(role), /--pg1-path=(\S+)/.exec(command)?.[1] ?? '');
      restored.push(server);
      const url = network.url(role).replace(/:\d+\//, `:${server.port}/`);
      network.move(role, url);
      env = { ...env, [role.toUpperCase()]: url };
      const isPromoted = async () => {
        const { stdout } = await promisify(exec)(`psql -XAtc 'SELECT pg_is_in_recovery()' ${url}`);
        return stdout.trim() === 'f' || undefined;
      };
      await pollUntilDefined(isPromoted, `${role} has ended its recovery`);
    }
    // The restored servers have other ports.
    expect(await run('restore', 'plan', '--out', 'plan.json')).toEqual(OK);
    expect(await run('restore', 'apply', 'plan.json', '--fenced')).toEqual(OK);
    expect(await network.forks()).toEqual([]);
  });
};

if (hasBackrest || process.env['CI'] !== undefined) describeWithPostgres('a validator backed up by pgBackRest', suite);
else describe.skip('a validator backed up by pgBackRest (it is not installed)', suite);
