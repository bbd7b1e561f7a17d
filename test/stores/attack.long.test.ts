import { execFile } from 'node:child_process';
import { copyFile, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { DeleteObjectCommand, PutObjectCommand } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { parse, stringify } from 'yaml';
import { createS3Vault } from '#aws/s3/vault.ts';
import { DAY_MS } from '#core/time/day.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { splitShellWords } from '#io/process/shell-words.ts';
import { listKeys } from '#vault/access/listing.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { type CliResult, runCli } from '../support/cli/cli.ts';
import {
  isLockingServerInstalled,
  LOCKING_SERVERS,
  type LockingServer,
  startLockingServer,
} from '../support/emulators/locked-bucket.ts';
import { readCodeBlocks } from '../support/guide.ts';
import { type Loopback, serve } from '../support/loopback.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { IS_LONG_RUN, testInLongRun } from '../support/seeds.ts';
import { connectPostgres } from '../support/sets/demo-network.ts';
import { generateKeys } from '../support/sets/toy-sets.ts';
import { appendEvent, queryValue, startVolumeDatabases } from '../support/sets/volume-databases.ts';

/** A year of backups: some months, and the last days. Each attack takes the days after these. */
const DAYS_AGO = [365, 200, 199, 30, 12];
const NEWEST_EVENT = 'SELECT max(ts) AS value FROM common_sequenced_events';

for (const name of LOCKING_SERVERS)
  (isLockingServerInstalled(name) ? describe : describe.skip)(`on ${name} with Object Lock`, () =>
    describeWithPostgres('after a year of backups', () => describeAttacks(name)),
  );

/** Each test repairs what it has attacked. */
function describeAttacks(name: (typeof LOCKING_SERVERS)[number]): void {
  const environment = { ...process.env };
  const pages: string[] = [];
  let server: LockingServer;
  let postgres: ThrowawayPostgres;
  let receiver: Loopback;
  let folder: string;
  let daysAgo = 0;
  let lastEvent = 0;

  const run = (home: string, ...args: string[]) =>
    runCli(args, {
      cwd: join(folder, home),
      env: { ...process.env, DB_URL: postgres.url('participant'), XDG_STATE_HOME: join(folder, home, 'state') },
      now: () => new Date(Date.now() - daysAgo * DAY_MS),
    });
  const expectSuccess = ({ exit, stdout, stderr }: CliResult) => expect(exit === 0 ? '' : stdout + stderr).toBe('');
  const query = (sql: string, database = 'participant') => queryValue(postgres.url(database), sql);
  const openBucket = (bucket: string) => createS3Vault({ client: server.client, bucket });
  const listDumps = async (bucket: string) =>
    (await listKeys(openBucket(bucket), 'sets/')).filter((key) => key.includes('.dump'));
  const remove = (Bucket: string, keys: readonly string[]) =>
    mapConcurrent(keys, (Key) => server.client.send(new DeleteObjectCommand({ Bucket, Key })));

  async function serveNextDay(): Promise<CliResult> {
    daysAgo -= 1;
    await appendEvent(postgres, ++lastEvent);
    pages.length = 0;
    return run('old', 'serve', '--once');
  }

  /** Resolves to the page's command that repairs the vault. */
  async function expectPage(bucket: string): Promise<string[]> {
    await serveNextDay();
    const page = pages.find((each) => each.includes('VAULT_BEHIND') && each.includes(`s3://${bucket}`)) ?? pages.join();
    expect(page).toMatch(/docs\/attack\.md/);
    expect(JSON.parse(page)).toMatchObject({ level: 'page' });
    return splitShellWords(/`ledgerhold (catch-up[^`]*)`/.exec(page)?.[1] ?? '');
  }

  async function expectRepaired(command: readonly string[]): Promise<void> {
    expectSuccess(await run('old', ...command));
    expectSuccess(await serveNextDay());
    expectSuccess(await run('old', 'status', '--check'));
  }

  beforeAll(async () => {
    [server, postgres] = await Promise.all([startLockingServer(name), startVolumeDatabases({})]);
    Object.assign(process.env, server.env);
    receiver = await serve(async (request, response) => {
      pages.push(await readText(request));
      response.end();
    });
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-attack-'));
    await mkdir(join(folder, 'old'));
    const keys = generateKeys();
    const { identity, recipient } = await generateAgeIdentity();
    await writeFile(join(folder, 'old/signing-key.pem'), keys.privateKey, { mode: 0o600 });
    await writeFile(join(folder, 'old-public-key.pem'), keys.publicKey);
    await writeFile(join(folder, 'identity.txt'), identity, { mode: 0o600 });
    const createVault = async (bucket: string) => {
      const { credentials: _, ...settings } = await server.createBucket(bucket);
      return { s3: { ...settings, objectLock: { mode: 'compliance', renew: true } } };
    };
    const components = { participant: { postgres: { url: { env: 'DB_URL' } } } };
    const config = {
      network: 'acme',
      vault: await createVault('first'),
      secondVault: await createVault('second'),
      encryption: { recipients: [recipient] },
      signing: { keyFile: './signing-key.pem' },
      retention: { keepLast: 2, monthly: 14 },
      notify: { webhook: { url: receiver.origin } },
      nodes: [{ name: 'bank', protocol: 'canton', every: '1 day', components }],
    };
    await writeFile(join(folder, 'old/ledgerhold.yaml'), stringify(config));
    for (const days of DAYS_AGO) {
      daysAgo = days;
      await appendEvent(postgres, ++lastEvent);
      expectSuccess(await run('old', 'serve', '--once'));
    }
    expectSuccess(await serveNextDay());
    expect((await run('old', 'status')).stdout).toMatch(/files locked until \S+ \(compliance\)/);
  });

  afterAll(async () => {
    process.env = environment;
    await Promise.all([server.stop(), postgres.stop(), receiver[Symbol.asyncDispose]()]);
    await rm(folder, { recursive: true });
  });

  /** A new machine, with the offline keys, that has followed the guide up to `init`. `paste` runs a later command. */
  async function openNewMachine(home: string, bucket: string, chosenTime?: string) {
    await mkdir(join(folder, home));
    for (const file of ['identity.txt', 'old-public-key.pem'])
      await copyFile(join(folder, file), join(folder, home, file));
    const adapt = (text: string) =>
      text
        .replaceAll('s3://backups', `s3://${bucket}`)
        .replaceAll('new-backups', home)
        .replaceAll('https://s3.example.com', server.endpoint)
        .replaceAll(/postgres:\/\/postgres@scratch\.example\.com\/(\w+)/g, (_, each: string) => postgres.url(each));
    const lines = readCodeBlocks('attack.md', 'sh').flatMap((block) => adapt(block).split('\n'));
    const variables = new Map<string, string>();
    const take = (start: string): string[] => {
      lines.splice(
        0,
        lines.findIndex((each) => each.startsWith(start)),
      );
      const [line = ''] = lines;
      expect(line.slice(0, start.length)).toBe(start);
      return splitShellWords(line.replaceAll(/\$(\w+)/g, (_, variable: string) => variables.get(variable) ?? ''));
    };
    const assign = (variable: string) =>
      take(`${variable}=`)
        .join()
        .slice(variable.length + 1);
    const paste = (command: string, ...more: string[]) => run(home, ...take(`ledgerhold ${command}`).slice(1), ...more);
    variables.set('BUCKET', assign('BUCKET'));
    const advisedTime = /asOf=([^']+)'/.exec((await paste('list')).stderr)?.[1];
    const asOf = chosenTime ?? advisedTime ?? new Date().toISOString();
    variables.set('OLD', assign('OLD').replace(/asOf=.*/, `asOf=${asOf}`));
    expectSuccess(await paste('verify'));
    const init = await paste('init');
    expectSuccess(init);
    expect(init.stderr).toMatch(/encryption\.recipients: age1/);
    return { take, paste, settings: parse(adapt(readCodeBlocks('attack.md', 'yaml').join('\n'))) as object };
  }

  /** Follows the guide up to the new vault, which must then have these dumps. */
  async function expectRecovered(home: string, bucket: string, dumps: readonly string[]) {
    const machine = await openNewMachine(home, bucket);
    await server.createBucket(home);
    const file = join(folder, home, 'ledgerhold.yaml');
    await writeFile(file, stringify({ ...parse(await readFile(file, 'utf8')), ...machine.settings }));
    const result = await machine.paste('catch-up');
    expectSuccess(result);
    expect(await listDumps(home)).toEqual(expect.arrayContaining([...dumps]));
    expectSuccess(await run(home, 'verify', '--all'));
    return { ...machine, stdout: result.stdout };
  }

  /** A connection stands in for the node that the operator starts, and then runs the command again. */
  async function recover(restore: (...more: string[]) => Promise<CliResult>, event: number): Promise<void> {
    await query('DROP SCHEMA public CASCADE');
    expect((await restore('--fenced', '--done', 'additions-bank')).stdout).toMatch(/waits at .*: Start bank/);
    const node = await connectPostgres(postgres.url('participant'));
    const finished = await restore('--fenced', '--skip', 'moving-bank');
    await node.end();
    expectSuccess(finished);
    expect(await query(NEWEST_EVENT)).toBe(String(event));
  }

  test('a slow deletion pages, the guide brings every backup back, and so does the page’s command', async () => {
    const dumps = await listDumps('first');
    const removeBackup = async (seq: number) => {
      const manifest = await readManifest(openBucket('first'), 'bank', seq);
      const prefixes = [`sets/bank/runs/${manifest?.value.slot}/`, getManifestKey('bank', seq).replace('.json', '')];
      for (const prefix of prefixes) await remove('first', await listKeys(openBucket('first'), prefix));
    };
    await removeBackup(1);
    const command = await expectPage('first');
    await removeBackup(3);
    const { stdout } = await expectRecovered('after-slow', 'first', [
      ...dumps.slice(0, 2),
      ...(await listDumps('first')),
    ]);
    expect(stdout).toMatch(/because they expired.*\n {2}bank\/\d+ {2}20/);
    await expectRepaired(command);
  });

  // The first attack shows what differs on versitygw.
  if (name !== 'MinIO' && !IS_LONG_RUN) return;

  test('an overwrite of everything pages, the guide restores the node, and the page’s command repairs the vault', async () => {
    const dumps = await listDumps('first');
    const event = lastEvent;
    const overwrite = (Key: string) =>
      server.client.send(new PutObjectCommand({ Bucket: 'first', Key, Body: 'pay us' }));
    await mapConcurrent(await listKeys(openBucket('first'), ''), overwrite);
    const command = await expectPage('first');
    const machine = await expectRecovered('after-overwrite', 'first', dumps);
    if (name === 'MinIO') {
      await recover((...more) => machine.paste('restore run', ...more), event);
      expect((await machine.paste('list')).stdout).toMatch(/^bank\/1\b(?!.*expired)/m);
      expectSuccess(await machine.paste('restore --set'));
      for (const program of ['createdb', 'pg_restore']) {
        const [, ...args] = machine.take(program);
        await promisify(execFile)(program, args, { cwd: join(folder, 'after-overwrite') });
      }
      expect(await query(NEWEST_EVENT, 'scratch')).toBe('1');
    }
    await expectRepaired(command);
  });

  test('an emptied second vault pages, and the guide brings back the backups that only it had', async () => {
    const dumps = await listDumps('second');
    expect(dumps.length).toBeGreaterThan((await listDumps('first')).length);
    await remove('second', await listKeys(openBucket('second'), ''));
    const command = await expectPage('second');
    await expectRecovered('after-second', 'second', dumps);
    await expectRepaired(command);
  });

  if (name !== 'MinIO') return;

  // In the gate, `recover.test.ts` shows this on a fake.
  testInLongRun('a vault that was emptied and used again gets both histories back', async () => {
    const dumps = await listDumps('first');
    await remove('first', await listKeys(openBucket('first'), ''));
    const command = await expectPage('first');
    const newer = await listDumps('first');
    expect(newer).toHaveLength(1);
    await expectRecovered('after-restart', 'first', [...dumps, ...newer]);
    expect((await run('after-restart', ...command, '--json')).json()).toMatchObject({ code: 'UP_TO_DATE' });
    await expectRepaired(command);
  });

  test('after all that the store allows is destroyed, a node that cannot wait is recovered before any copy', async () => {
    const event = lastEvent;
    const beforeAttack = new Date().toISOString();
    expect((await server.wreck('first')).refused).toBeGreaterThan(DAYS_AGO.length);
    const machine = await openNewMachine('hurried', 'first', beforeAttack);
    await recover((...more) => machine.paste('restore run', '--public-key', 'old-public-key.pem', ...more), event);
    await expectRepaired(await expectPage('first'));
  });
}
