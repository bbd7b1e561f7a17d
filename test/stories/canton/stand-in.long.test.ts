import { execFile } from 'node:child_process';
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { readRestoredOrTrustedEntries } from '#vault/records/restores.ts';
import { type CliResult, runCli } from '../../support/cli/cli.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { startToySynchronizer, type ToyRole, type ToySynchronizer } from '../../support/restore/toy-synchronizer.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';

const NODES = { sync: ['mediator', 'sequencer'], bank: ['app', 'participant'] } as const;
const ROLES: readonly ToyRole[] = Object.values(NODES).flat();
const NAMESPACE = `1220${'ab'.repeat(32)}`;
const OUTSIDER = `PAR::shop::1220${'cd'.repeat(32)}`;

/** The stories follow each other on one network. Its databases belong to `canton`, who is no superuser. */
describeWithPostgres('a synchronizer with a participant and its app', () => {
  let network: ToySynchronizer;
  let folder = '';
  let env: Record<string, string | undefined>;

  async function runSql(role: ToyRole, database: string, sql: string): Promise<void> {
    const client = await connectPostgres(network.server(role).url(database));
    try {
      await client.query(sql);
    } finally {
      await client.end();
    }
  }
  const setPassword = (role: ToyRole) =>
    runSql(role, 'postgres', `ALTER ROLE canton PASSWORD '${network.server(role).password}'`);

  /** Drops the database and its owner, so that the server looks new. */
  async function wipeServer(role: ToyRole): Promise<void> {
    await network.lose(role);
    await runSql(role, 'postgres', 'DROP ROLE canton');
  }

  const run = (command: string, cwd = folder): Promise<CliResult> => runCli(command.split(' ').slice(1), { cwd, env });

  async function runOk(command: string, cwd = folder): Promise<string> {
    const { exit, stdout, stderr } = await run(command, cwd);
    if (exit !== 0) throw new Error(`${command} exited with ${exit}:\n${stdout}${stderr}`);
    return stdout;
  }

  /** Lets the network work, and stops it. The oracle: no component has an event that its source lacks. */
  async function runAndExpectNoForks(): Promise<void> {
    expect(await network.forks()).toEqual([]);
    network.start();
    await network.oneEvent();
    await network.stop();
    expect(await network.forks()).toEqual([]);
  }

  const backUp = async (...nodes: string[]) => {
    for (const node of nodes) expect(await runOk(`ledgerhold backup --node ${node}`)).toMatch(/, in order/);
  };

  beforeAll(async () => {
    network = await startToySynchronizer();
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-canton-'));
    const members = [`SEQ::seq::${NAMESPACE}`, `MED::med::${NAMESPACE}`, `PAR::par::${NAMESPACE}`, OUTSIDER];
    await runSql(
      'sequencer',
      'sequencer',
      `CREATE TABLE sequencer_lower_bound (ts bigint);
       CREATE TABLE sequencer_members AS SELECT unnest('{${members.join(',')}}'::text[]) AS member, true AS enabled`,
    );
    await runSql(
      'app',
      'app',
      `CREATE TABLE update_history_descriptors AS SELECT 1 AS id, 'PAR::par::${NAMESPACE}' AS participant_id`,
    );
    for (const role of ROLES) {
      await runSql(
        role,
        role,
        `CREATE ROLE canton LOGIN; ALTER DATABASE ${role} OWNER TO canton;
         DO $$ DECLARE name text; BEGIN
           FOR name IN SELECT tablename FROM pg_tables WHERE schemaname = 'public' LOOP
             EXECUTE format('ALTER TABLE %I OWNER TO canton', name);
           END LOOP;
         END $$`,
      );
      await setPassword(role);
    }
    const { identity, recipient } = await generateAgeIdentity();
    await writeFile(join(folder, 'identity.txt'), `${identity}\n`, { mode: 0o600 });
    await writeFile(join(folder, 'public-key.pem'), await generateSigningKeyFile(join(folder, 'signing-key.pem')));
    const nodes = Object.entries(NODES).map(([name, roles]) => {
      const components = roles.map((role) => `${role}: { postgres: { url: { env: ${role.toUpperCase()} } } }`);
      return `  - { name: ${name}, protocol: canton, components: { ${components.join(', ')} } }\n`;
    });
    await writeFile(
      join(folder, 'ledgerhold.yaml'),
      `network: acme\nvault: { folder: ./vault }\nencryption: { recipients: [${recipient}] }\nsigning: { keyFile: ./signing-key.pem }\nnodes:\n${nodes.join('')}`,
    );
    const urls = ROLES.map((role) => [role.toUpperCase(), network.server(role).url(role, 'canton')]);
    env = { ...process.env, ...Object.fromEntries(urls) };
  });
  afterAll(async () => {
    await network.stop();
    await network.end();
    await rm(folder, { recursive: true });
  });

  test('a Canton network is restored on a new machine, though its newest backups are inconsistent', async () => {
    await runAndExpectNoForks();
    await backUp('bank', 'sync');
    await runAndExpectNoForks();
    await backUp('bank');
    for (const role of ROLES) await wipeServer(role);
    const machine = join(folder, 'new-machine');
    await mkdir(machine);
    for (const name of ['vault', 'public-key.pem', 'identity.txt'])
      await cp(join(folder, name), join(machine, name), { recursive: true });

    for (const [node, roles] of Object.entries(NODES)) {
      const plan = await runOk(
        `ledgerhold restore plan --node ${node} --vault ./vault --public-key public-key.pem --identity identity.txt`,
        machine,
      );
      expect(plan.includes(OUTSIDER)).toBe(node === 'sync');
      for (const role of roles) {
        const { tools, port, password } = network.server(role);
        const superuser = { PGHOST: '127.0.0.1', PGPORT: String(port), PGUSER: 'postgres', PGPASSWORD: password };
        const [, sql = ''] = /Prepare PostgreSQL \(you\)\n(.*?)\n\d+\. /s.exec(plan) ?? [];
        // Twice, because a second node may be on the same server.
        for (const _ of [1, 2]) await runSql(role, 'postgres', sql.replaceAll(/^ {2}#.*$/gm, ''));
        await setPassword(role);
        const [, fetch = ''] = new RegExp(`- ${role}: as a file, by \`(.*)\``).exec(plan) ?? [];
        await runOk(fetch.replace('FILE', `${role}.dump`), machine);
        const [, restore = ''] = /with (pg_restore .*? FILE)/.exec(plan) ?? [];
        await promisify(execFile)('sh', ['-c', restore.replace('FILE', `${role}.dump`)], {
          cwd: machine,
          env: { ...superuser, PATH: `${tools}${delimiter}${process.env['PATH']}` },
        });
      }
    }
    await runAndExpectNoForks();
    await backUp('bank', 'sync');
  });

  test('following the generated restore instructions recovers a lost Canton sequencer without a fork', async () => {
    await wipeServer('sequencer');
    await runOk('ledgerhold restore plan --lost sync/sequencer --identity identity.txt --out night');
    const runbook = await readFile(join(folder, 'night/runbook.md'), 'utf8');
    expect(runbook).toContain('every transaction after their restored state');
    const [beforeStart = ''] = runbook.split(/## \d+\. Start/);
    let output = '';
    for (const [, language, text = ''] of beforeStart.matchAll(/```(sh|sql)\n(.*?)\n```/gs)) {
      if (language === 'sh') output = await runOk(text);
      else await runSql('sequencer', 'postgres', text);
      if (text.includes('CREATE ROLE')) await setPassword('sequencer');
    }
    expect(output).toMatch(/^No fork found/);
    for (const text of [runbook, output]) expect(text).toContain(`if they have a later event: ${OUTSIDER}.`);
    await runAndExpectNoForks();
    await runOk('ledgerhold restore check night/network.json');
    const publicKey = await readFile(join(folder, 'public-key.pem'), 'utf8');
    expect(
      await readRestoredOrTrustedEntries(createFolderVault(join(folder, 'vault')), 'bank', [publicKey]),
    ).toMatchObject([{ act: 'fits', databases: [{ component: 'participant' }] }]);
    await backUp('bank', 'sync');
    await runOk('ledgerhold verify --all');
  });

  test('an app’s database is not restored if its Canton node pruned events it needs, or has another identity', async () => {
    await runAndExpectNoForks();
    await runSql(
      'participant',
      'participant',
      `ALTER TABLE lapi_parameters ADD participant_pruned_up_to_inclusive bigint;
       UPDATE lapi_parameters SET participant_pruned_up_to_inclusive = ledger_end`,
    );
    await runOk('ledgerhold restore plan --node bank --only app --out app.json');
    const apply = () => run('ledgerhold restore apply app.json --fenced --identity identity.txt');
    await runSql('app', 'postgres', 'ALTER ROLE canton CREATEDB');
    expect(await apply()).toMatchObject({ exit: 5, stderr: expect.stringContaining('bank/app: it cannot catch up') });

    await runSql(
      'participant',
      'participant',
      `UPDATE common_node_id SET identifier = 'new';
       UPDATE lapi_parameters SET participant_id = 'new::${NAMESPACE}', participant_pruned_up_to_inclusive = NULL`,
    );
    expect(await apply()).toMatchObject({
      exit: 5,
      stderr: expect.stringContaining('bank/app: it belongs to PAR::par::'),
    });
    expect(await run('ledgerhold backup --node bank')).toMatchObject({
      exit: 1,
      stderr: expect.stringContaining('app belongs to PAR::par::'),
    });
    await runSql(
      'participant',
      'participant',
      `UPDATE common_node_id SET identifier = 'par'; UPDATE lapi_parameters SET participant_id = 'par::${NAMESPACE}'`,
    );
  });

  test('`restore check` reports a fork if a Canton node still has events that a sequencer restore undid', async () => {
    await wipeServer('sequencer');
    await runSql('sequencer', 'postgres', 'CREATE ROLE canton LOGIN CREATEDB');
    await runSql('mediator', 'postgres', 'ALTER ROLE canton CREATEDB');
    await setPassword('sequencer');
    await runOk('ledgerhold restore plan --lost sync/sequencer --with-repairs --out second');
    await runOk('ledgerhold restore apply second/sync-3.json --fenced --identity identity.txt');
    const now = `${Date.now() + 1000}000`;
    await runSql(
      'sequencer',
      'sequencer',
      `UPDATE sequencer_watermarks SET watermark_ts = ${now}; INSERT INTO seq_block_height VALUES (1e6, ${now})`,
    );
    expect(await run('ledgerhold restore check second/network.json')).toMatchObject({
      exit: 1,
      stdout: expect.stringContaining('bank/participant: it has events that an earlier restore has undone'),
    });
  });
});
