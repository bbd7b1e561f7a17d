import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { TOKEN_HEADER } from '#cli/demo/network/oauth-server.ts';
import { createDemoParticipant } from '#cli/demo/network/participant.ts';
import { createAgeDecryption } from '#io/crypto/age.ts';
import { runCli } from '../support/cli/cli.ts';
import {
  type CliFixture,
  type ProgramResult,
  readText,
  startCliFixture,
  waitForResult,
} from '../support/cli/fixture.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { listPids, listProcesses } from '../support/processes.ts';
import { createSecretFinder, createSentinel, readAllFiles } from '../support/secret-finder.ts';
import { connectPostgres } from '../support/sets/demo-network.ts';
import { FAULTS } from '../support/sets/endpoint-faults.ts';

const KEYS = ['namespace', 'signing', 'encryption'] as const;

describeWithPostgres('secrets', () => {
  const secrets = new Map<string, string>([...KEYS, 'database password'].map((name) => [name, createSentinel()]));
  /** What was seen of them, and where; empty is what is wanted. */
  const seen = new Set<string>();
  let fixture: CliFixture;
  let scratch: string;
  let find: (bytes: Buffer) => string[];
  let env: Record<string, string>;
  let everything: readonly ProgramResult[];

  beforeAll(async () => {
    const who = createDemoParticipant('sentinel-validator', (purpose) => Buffer.from(secrets.get(purpose) ?? ''));
    fixture = await startCliFixture({ who, megabytes: 2 });
    secrets.set('client secret', fixture.secret);
    secrets.set('token', TOKEN_HEADER);
    find = createSecretFinder(secrets);
    scratch = join(fixture.folder, 'tmp');
    await mkdir(scratch);
    const password = secrets.get('database password') ?? '';
    const admin = await connectPostgres(fixture.network.appUrl);
    await admin.query(`CREATE ROLE keeper LOGIN SUPERUSER PASSWORD '${password}'`);
    await admin.end();
    const asKeeper = (url: string) => url.replace(/\/\/[^@]*@/, `//keeper:${password}@`);
    env = {
      TMPDIR: scratch,
      VALIDATOR_DB_URL: asKeeper(fixture.network.appUrl),
      PARTICIPANT_DB_URL: asKeeper(fixture.network.participantUrl),
    };
    everything = await watching(allVerbs);
  });
  afterAll(() => fixture.stop());

  const isDump = (line: string) => line.includes(`port='${fixture.network.server.port}'`);

  /** Looks at temporary files, command lines and the environment of PostgreSQL's programs as long as `work` takes. */
  async function watching<T>(work: () => Promise<T>): Promise<T> {
    let over = false;
    let dumps = 0;
    const earlier = await listPids();
    const watch = (async () => {
      while (!over) {
        for (const { name, bytes } of await readAllFiles(scratch)) {
          for (const secret of find(bytes)) seen.add(`${secret} in ${name}`);
        }
        for (const { line, environment } of await listProcesses(earlier)) {
          for (const secret of find(Buffer.from(line))) seen.add(`${secret} on the command line ${line}`);
          if (!isDump(line)) continue;
          dumps += 1;
          for (const secret of find(Buffer.from(environment))) seen.add(`${secret} in the environment of ${line}`);
        }
        await sleep(10);
      }
    })();
    try {
      const result = await work();
      // It must look while dumps run, which take a fraction of a second: on a busy machine it is given more of them.
      for (let more = 0; dumps === 0 && more < 20; more++) {
        const { status } = await waitForResult(
          fixture.start(['backup', '--slot', `looked-at-${performance.now().toFixed(0)}`], env),
        );
        expect(status).toBe(0);
      }
      expect(dumps).toBeGreaterThan(0);
      return result;
    } finally {
      over = true;
      await watch;
    }
  }

  async function allVerbs(): Promise<ProgramResult[]> {
    const run = (args: readonly string[], more: Record<string, string> = {}) =>
      waitForResult(fixture.start(args, { ...env, ...more }));
    const outcome = [await run(['backup', '--slot', 'good'])];
    const id = ['--identity', 'identity.txt'];
    for (const verb of [
      ['plan'],
      ['sets'],
      ['show', 'latest'],
      ['status'],
      ['doctor', ...id],
      ['verify', '--deep', ...id],
    ]) {
      outcome.push(await run(verb));
    }
    expect(outcome.map(({ status }) => status)).toEqual(outcome.map(() => 0));
    outcome.push(await run(['restore', 'plan', '--out', 'plan.json']));
    const failing = (slot: string, more = {}) => run(['backup', '--slot', slot, '--config', 'registered.yaml'], more);
    const registered = `protocol: splice\n    participant: ${fixture.network.who.id}`;
    await fixture.config('registered.yaml', fixture.yaml.replace('protocol: splice', registered));
    for (const fault of ['foreign', 'truncated', 'server-error'] as const) {
      fixture.validator.fail(FAULTS[fault]);
      outcome.push(await failing(fault));
    }
    fixture.validator.fail(undefined);
    const wrong = (env['PARTICIPANT_DB_URL'] ?? '').replace('/participant', '/nowhere');
    outcome.push(await failing('nowhere', { PARTICIPANT_DB_URL: wrong }));
    const down = (env['PARTICIPANT_DB_URL'] ?? '').replace(/:\d+\//, ':1/');
    outcome.push(await failing('down', { PARTICIPANT_DB_URL: down, VALIDATOR_SECRET: secrets.get('signing') ?? '' }));
    outcome.push(await run(['status']));
    return outcome;
  }

  test('no command prints a secret in its text or JSON output', async () => {
    const inJson = everything.flatMap(({ stdout, stderr }) => find(Buffer.from(stdout + stderr)));
    expect(inJson).toEqual([]);
    const options = { cwd: fixture.folder, env: { ...fixture.env, ...env } };
    for (const verb of [
      ['show', 'latest', '--verbose'],
      ['status', '--verbose'],
      ['plan'],
      ['sets'],
      ['verify'],
      ['doctor', '--verbose'],
    ]) {
      const { stdout, stderr } = await runCli(verb, options);
      expect(stdout).toMatch(/\w/);
      expect(find(Buffer.from(stdout + stderr))).toEqual([]);
    }
  });

  test('no secret is in a temporary file, a command line or a child’s environment', () => {
    expect([...seen]).toEqual([]);
  });

  test('no secret is readable in the vault, or in any other file that Ledgerhold leaves on disk', async () => {
    // One vault of these tests lies in clear on purpose.
    const files = (await readAllFiles(fixture.folder)).filter(
      ({ name }) => !name.startsWith(join(fixture.folder, 'clear')),
    );
    expect(files.filter(({ name }) => name.includes('/vault/')).length).toBeGreaterThan(20);
    expect(files.flatMap(({ name, bytes }) => find(bytes).map((secret) => `${secret} in ${name}`))).toEqual([]);
    expect(files.filter(({ name }) => name.startsWith(scratch))).toEqual([]);
  });

  test('the tests’ secret-leak scanner does find the node’s keys once backup files are decrypted', async () => {
    const decrypt = createAgeDecryption(await readText(fixture, 'identity.txt'));
    const found = new Map<string, string[]>();
    for (const { name } of (await readAllFiles(join(fixture.folder, 'vault'))).filter(({ name }) =>
      name.includes('/good/1/'),
    )) {
      if (!name.endsWith('.age')) continue;
      const clear = await buffered(decrypt(only(await readFile(name))));
      found.set(name.split('/').at(-1) ?? '', find(clear));
    }
    expect(Object.fromEntries(found)).toEqual({
      'identities.json.zst.age': [...KEYS],
      'participant.dump.zst.age': [...KEYS],
      'validator-app.dump.zst.age': [],
    });
  });

  test('the tests’ secret-leak scanner does find the node’s keys in an unencrypted backup', async () => {
    const yaml = fixture.yaml.replace(/encryption: .*/, 'encryption: none').replace('./vault', './clear');
    const outcome = await waitForResult(
      fixture.start(['backup', '--config', await fixture.config('clear.yaml', yaml)], env),
    );
    expect(outcome).toMatchObject({ status: 0, stderr: expect.stringContaining('encryption: none') });
    const found = (await readAllFiles(join(fixture.folder, 'clear'))).flatMap(({ bytes }) => find(bytes));
    expect([...new Set(found)].sort()).toEqual([...KEYS].sort());
  });
});

async function* only(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}

async function buffered(stream: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  for await (const piece of stream) pieces.push(Buffer.from(piece));
  return Buffer.concat(pieces);
}
