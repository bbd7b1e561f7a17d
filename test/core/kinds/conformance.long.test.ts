import { execFile } from 'node:child_process';
import { chmod, glob, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { assessNetwork } from '#features/checks/assess.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { behavesLikeABackupKind } from '../../conformance/behaves-like-a-backup-kind.ts';
import { runCli } from '../../support/cli/cli.ts';
import { loadTestContext } from '../../support/context.ts';
import { describeWithPrograms } from '../../support/deploy/describe.ts';
import { askByCli, changeBytes, moveAway } from '../../support/kinds/cli-site.ts';
import {
  type BackrestRepository,
  createBackrestRepository,
  dropSpareDatabases,
  SMALL_LOG,
} from '../../support/postgres/pgbackrest.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { queryValue, startVolumeDatabases } from '../../support/sets/volume-databases.ts';

const VIA = process.getuid?.() === 0 ? 'runuser -u postgres --' : 'env';

function defineTests(): void {
  let root = '';
  let repo = '';
  let postgres: ThrowawayPostgres;
  let repository: BackrestRepository;
  let env: Record<string, string | undefined>;
  let events = 0;

  beforeAll(async () => {
    root = await mkdtemp(join(tmpdir(), 'ledgerhold-kinds-'));
    await chmod(root, 0o755);
    repository = await createBackrestRepository();
    repo = join(dirname(repository.environment.PGBACKREST_CONFIG), 'repo');
    postgres = await startVolumeDatabases({ ...repository.settings, ...SMALL_LOG });
    await dropSpareDatabases(postgres, 'sequencer');
    await repository.archive(new Map([['main', postgres]]));
    const passwords = join(root, 'pgpass');
    await writeFile(passwords, `*:*:*:*:${postgres.password}\n`, { mode: 0o600 });
    if (VIA !== 'env') await promisify(execFile)('chown', ['postgres', passwords]);
    const login = { PGPASSFILE: passwords, PARTICIPANT: postgres.url('participant') };
    env = { ...process.env, ...repository.environment, ...login, PGBACKREST_JOB_RETRY: '0' };
  });
  afterAll(async () => {
    await postgres.stop();
    await repository.remove();
    await rm(root, { recursive: true });
  });

  const backrest = (command: string) =>
    promisify(execFile)('sh', ['-c', `${VIA} pgbackrest --stanza=main ${command}`], { cwd: root, env });
  const listLabels = async () => (await readdir(`${repo}/backup/main`)).filter((name) => /^\d/.test(name)).sort();
  const findLast = async (pattern: string) => (await Array.fromAsync(glob(pattern))).sort().at(-1) ?? pattern;

  async function createSite(isInRepository: boolean, isOurs = true) {
    const cwd = await mkdtemp(join(root, 'site-'));
    await chmod(cwd, 0o755);
    await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
    const stanza = `, via: ${VIA}, pgbackrest: { stanza: main, data: ${postgres.socketDir}/data, backup: ${isOurs} }`;
    await writeFile(
      join(cwd, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
retention: { keepLast: 1 }
nodes:
  - { name: bank, protocol: canton, components: { participant: { postgres: { url: { env: PARTICIPANT }${isInRepository ? stanza : ''} } } } }
`,
    );
    const run = (...args: string[]) => runCli(args, { cwd, env });
    /** By the number of our backup. */
    const labels = [''];
    return {
      ...askByCli({ cwd, env }, postgres.url('postgres')),
      cwd,
      run,
      backUp: async () => {
        events += 1;
        await queryValue(postgres.url('participant'), `INSERT INTO common_sequenced_events VALUES (1, ${events})`);
        expect(await run('backup', '--slot', `run-${events}`)).toMatchObject({ exit: 0 });
        return labels.push((await listLabels()).at(-1) ?? '') - 1;
      },
      /** The number of the backup on which a restore from the log builds. */
      planFromLog: async () => {
        const out = join(await mkdtemp(join(cwd, 'log-')), 'plan');
        const { stdout, stderr } = await run('restore', 'plan', '--at', 'latest', '--out', out);
        return labels.indexOf(/--set=(\S+)/.exec(stdout)?.[1] ?? stderr);
      },
      listFindings: async () =>
        (await assessNetwork(await loadTestContext({ cwd, env }), { timeoutSeconds: 600 })).findings,
    };
  }

  behavesLikeABackupKind('dumps', { canBeRead: true }, async () => {
    const site = await createSite(false);
    const findDump = () => findLast(`${site.cwd}/vault/sets/bank/runs/*/*/participant.dump*`);
    return {
      ...site,
      takeBackups: () => site.backUp().then(site.backUp),
      faults: {
        'the dump is gone': async () => moveAway(await findDump()),
        'the dump has changed': async () => changeBytes(await findDump()),
      },
      cutOff: async () => {
        const vault = join(site.cwd, 'vault');
        const putBack = await moveAway(vault);
        await writeFile(vault, '');
        return () => rm(vault).then(putBack);
      },
    };
  });

  behavesLikeABackupKind('pgBackRest', { canBeRead: true }, async () => {
    const site = await createSite(true);
    const findFull = () => findLast(`${repo}/backup/main/*F`);
    return {
      ...site,
      takeBackups: async () => {
        await site.backUp();
        await backrest('--type=full backup');
        return site.backUp();
      },
      plan: async () => [...(await site.plan()), await site.planFromLog()],
      faults: {
        'the full backup that it builds on has changed': async () => changeBytes(`${await findFull()}/bundle/1`),
        'that full backup is gone': async () => moveAway(await findFull()),
      },
      cutOff: () => moveAway(repo),
    };
  });

  test('a backup notes a participant’s pruning schedule, unless it prunes only internally', async () => {
    const site = await createSite(false);
    const execute = (sql: string) => queryValue(postgres.url('participant'), sql);
    await execute(
      'CREATE TABLE par_pruning_schedules AS SELECT 172800::bigint AS retention, true AS prune_internally_only',
    );
    for (const isNoted of [false, true]) {
      await site.backUp();
      const { stdout } = await site.run('show', 'latest', '--json');
      expect(/pruningSeconds": ?"172800"/.test(stdout)).toBe(isNoted);
      await execute('UPDATE par_pruning_schedules SET prune_internally_only = false');
    }
  });

  test('status reports a repository beside its database, its own expiry, and a damaged or lost log', async () => {
    await backrest('--repo1-retention-full=1 expire');
    const site = await createSite(true);
    const listMessages = async (level: string, of = site) =>
      (await of.listFindings()).flatMap(({ id, severity, message }) =>
        id === 'archives' && severity === level ? message : [],
      );
    await site.backUp();
    expect(await listMessages('warn')).toEqual(
      expect.arrayContaining([expect.stringContaining('same disk'), expect.stringContaining('repo1-retention-full')]),
    );
    expect(await listMessages('fail')).toEqual([]);
    await backrest('check');
    const segment = await findLast(`${repo}/archive/main/*/*/*.zst`);
    await backrest('check');
    const mend = await changeBytes(segment);
    await site.readBack();
    expect(await listMessages('fail')).toEqual([expect.stringContaining('gap')]);
    const withDumps = await createSite(true, false);
    await withDumps.backUp();
    expect(await listMessages('warn', withDumps)).toContainEqual(expect.stringContaining('were not read'));
    await withDumps.readBack();
    expect(await listMessages('fail', withDumps)).toEqual([expect.stringContaining('gap')]);
    await mend();
    await site.readBack();
    expect(await listMessages('fail')).toEqual([]);
    for (const lost of [dirname(segment), `${repo}/archive`]) {
      const putBack = await moveAway(lost);
      expect(await listMessages('fail')).toEqual([expect.stringContaining('no usable archive')]);
      await putBack();
    }
  });

  test('a backup on which PostgreSQL dies fails its test, and both plans take the one before', async () => {
    const site = await createSite(true);
    await site.backUp();
    // PostgreSQL needs this folder when it starts. To pgBackRest, a backup without it is sound.
    await rm(`${postgres.socketDir}/data/pg_notify`, { recursive: true });
    await site.backUp();
    expect((await site.run('restore', 'test', '--json')).json()).toMatchObject({
      outcome: 'failed',
      steps: [{ kind: 'verify' }, {}, {}, { kind: 'load', error: 'PgBackRestDamaged' }],
    });
    expect(await site.readRecovery()).toMatchObject({ backup: 'bank/1', restoreTested: { state: 'bad' } });
    expect([...(await site.plan()), await site.planFromLog(), await site.listExpiring()]).toEqual([1, 1, []]);
  });
}

describeWithPrograms(['pgbackrest'], 'the kinds of backup', () =>
  describeWithPostgres('on a real server', defineTests),
);
