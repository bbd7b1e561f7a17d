import { execFile } from 'node:child_process';
import { copyFile, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { parse, stringify } from 'yaml';
import { generateAgeIdentity } from '../../src/io/age.ts';
import type { ThrowawayPostgres } from '../../src/io/postgres/servers/server.ts';
import { splitShellWords } from '../../src/io/postgres/shell-words.ts';
import { type CliResult, runCli } from '../support/cli/cli.ts';
import { type LockingServer, startLockingServer } from '../support/emulators/locked-bucket.ts';
import { isInstalled } from '../support/emulators/stores.ts';
import { readCodeBlocks } from '../support/guide.ts';
import { type Loopback, serve } from '../support/loopback.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { connectPostgres } from '../support/sets/demo-network.ts';
import { generateKeys } from '../support/sets/toy-sets.ts';
import { appendEvent, queryValue, startVolumeDatabases } from '../support/sets/volume-databases.ts';

const DAY_MS = 86_400_000;
/** A year of backups: some months, and the last days. */
const DAYS_AGO = [365, 200, 199, 30, 1, 0];
const NEWEST_EVENT = 'SELECT max(ts) AS value FROM common_sequenced_events';

(isInstalled('MinIO') ? describe : describe.skip)('on MinIO with Object Lock', () =>
  describeWithPostgres('after a year of backups, all that the store allows is deleted or overwritten', () => {
    const environment = { ...process.env };
    const pages: string[] = [];
    let server: LockingServer;
    let postgres: ThrowawayPostgres;
    let receiver: Loopback;
    let folder: string;
    let kept: string[];
    let oldAddress = '';

    const run = (home: string, args: readonly string[], daysAgo = 0) =>
      runCli(args, {
        cwd: join(folder, home),
        env: { ...process.env, DB_URL: postgres.url('participant'), XDG_STATE_HOME: join(folder, home, 'state') },
        now: () => new Date(Date.now() - daysAgo * DAY_MS),
      });
    const expectSuccess = ({ exit, stdout, stderr }: CliResult) => expect(exit === 0 ? '' : stdout + stderr).toBe('');
    const query = (sql: string, database = 'participant') => queryValue(postgres.url(database), sql);

    beforeAll(async () => {
      [server, postgres] = await Promise.all([startLockingServer(), startVolumeDatabases({})]);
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
      const { credentials: _, ...bucket } = await server.createBucket('locked');
      await server.createBucket('new-backups');
      const components = { participant: { postgres: { url: { env: 'DB_URL' } } } };
      const config = {
        network: 'acme',
        vault: { s3: { ...bucket, objectLock: { mode: 'compliance', renew: true } } },
        encryption: { recipients: [recipient] },
        signing: { keyFile: './signing-key.pem' },
        retention: { keepLast: 2, monthly: 13 },
        notify: { webhook: { url: receiver.origin } },
        nodes: [{ name: 'bank', protocol: 'canton', every: '1 day', components }],
      };
      await writeFile(join(folder, 'old/ledgerhold.yaml'), stringify(config));
      for (const days of DAYS_AGO) {
        await appendEvent(postgres, 1000 - days);
        expectSuccess(await run('old', ['serve', '--once'], days));
      }
      kept = (await run('old', ['list'])).stdout.match(/^bank\/\d+(?!.*expired)/gm) ?? [];
      expect((await run('old', ['status'])).stdout).toMatch(/files locked until \S+ \(compliance\)/);
      pages.length = 0;
      expect((await server.wreck('locked')).refused).toBeGreaterThan(DAYS_AGO.length);
    });

    afterAll(async () => {
      process.env = environment;
      await Promise.all([server.stop(), postgres.stop(), receiver[Symbol.asyncDispose]()]);
      await rm(folder, { recursive: true });
    });

    /** A new machine, with the offline keys. `paste` runs the next commands of the guide, with this test's addresses. */
    async function openNewMachine(home: string) {
      await mkdir(join(folder, home));
      for (const file of ['identity.txt', 'old-public-key.pem'])
        await copyFile(join(folder, file), join(folder, home, file));
      const adapt = (text: string) =>
        text
          .replaceAll('s3://backups', 's3://locked')
          .replaceAll('https://s3.example.com', server.endpoint)
          .replaceAll(/postgres:\/\/postgres@scratch\.example\.com\/(\w+)/g, (_, name: string) => postgres.url(name));
      const lines = readCodeBlocks('attack.md', 'sh').flatMap((block) => adapt(block).split('\n'));
      const take = (start: string): string[] => {
        lines.splice(
          0,
          lines.findIndex((each) => each.startsWith(start)),
        );
        const [line = ''] = lines;
        expect(line.slice(0, start.length)).toBe(start);
        return splitShellWords(line.replace('"$OLD"', `'${oldAddress}'`));
      };
      return {
        take,
        paste: (command: string, ...more: string[]) => run(home, [...take(`ledgerhold ${command}`).slice(1), ...more]),
        async applyYaml(): Promise<void> {
          const file = join(folder, home, 'ledgerhold.yaml');
          const settings = parse(adapt(readCodeBlocks('attack.md', 'yaml').join('\n')));
          await writeFile(file, stringify({ ...parse(await readFile(file, 'utf8')), ...settings }));
        },
      };
    }

    async function findTimeBeforeAttack(machine: Awaited<ReturnType<typeof openNewMachine>>): Promise<void> {
      const { stderr } = await machine.paste('list');
      expect(stderr).toContain('deleted or overwritten');
      oldAddress = /--vault '(\S+asOf=\S+)'/.exec(stderr)?.[1] ?? '';
    }

    /** A connection stands in for the node that the operator starts, and then runs the command again. */
    async function recover(restore: (...more: string[]) => Promise<CliResult>): Promise<void> {
      await query('DROP SCHEMA public CASCADE');
      expect((await restore('--fenced', '--done', 'additions-bank')).stdout).toMatch(/waits at .*: Start bank/);
      const node = await connectPostgres(postgres.url('participant'));
      const finished = await restore('--fenced', '--skip', 'moving-bank');
      await node.end();
      expectSuccess(finished);
      expect(await query(NEWEST_EVENT)).toBe('1000');
    }

    test('the receiver is paged, with the command that reads the earlier versions', async () => {
      await run('old', ['serve', '--once']);
      const page = pages.find((each) => each.includes('VAULT_BEHIND')) ?? pages.join();
      expect(JSON.parse(page)).toMatchObject({ level: 'page' });
      expect(page).toMatch(/deleted or overwritten.*verify --all --vault '\S+asOf=/);
    });

    test('the guide’s commands restore the newest and the oldest kept backup on a new machine', async () => {
      const machine = await openNewMachine('new');
      await findTimeBeforeAttack(machine);
      expectSuccess(await machine.paste('verify'));
      expectSuccess(await machine.paste('init'));
      await machine.applyYaml();
      expectSuccess(await machine.paste('catch-up'));
      await recover((...more) => machine.paste('restore run', ...more));

      const { stdout } = await machine.paste('list');
      expect(kept).toContain('bank/1');
      for (const id of kept) expect(stdout).toMatch(new RegExp(`^${id}\\b(?!.*expired)`, 'm'));
      expectSuccess(await machine.paste('restore --set'));
      for (const name of ['createdb', 'pg_restore']) {
        const [, ...args] = machine.take(name);
        await promisify(execFile)(name, args, { cwd: join(folder, 'new') });
      }
      expect(await query(NEWEST_EVENT, 'archive')).toBe(String(1000 - 365));
      expectSuccess(await run('new', ['verify', '--all']));
    });

    test('a node that cannot wait is recovered from the versions, before any copy', async () => {
      const machine = await openNewMachine('hurried');
      await findTimeBeforeAttack(machine);
      expectSuccess(await machine.paste('init'));
      const key = ['--public-key', 'old-public-key.pem'];
      await recover((...more) => machine.paste('restore run', ...key, ...more));
    });
  }),
);
