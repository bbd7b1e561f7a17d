import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { RestorePlan } from '#core/restore/plan.ts';
import type { TerminationSignal } from '#features/shared/errors/interrupted.ts';
import { startThrowawayPostgres, type ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { type CliOptions, runCli } from '../../support/cli/cli.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { recover } from '../../support/restore/recover.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';
import { DAR, DATABASES, type Driver, type OpenDriver } from './driver.ts';
import { startFakeSystemd } from './systemd.ts';

/** Several JVMs start in some stories. */
const TIME_LIMIT_MS = 40 * 60_000;

/** What the operator did after the backup, and can do again. */
interface Repeatable {
  readonly dars?: () => Promise<void>;
  readonly keyChanges?: () => Promise<void>;
  /** The operator repeats only some of it, and skips the check. */
  readonly isPartial?: boolean;
}

/** The stories follow each other on one network. The operator does only what our output says. */
export function defineStories(openDriver: OpenDriver, { isReal = false } = {}): void {
  let server: ThrowawayPostgres;
  let canton: Driver;
  let folder = '';
  let plans = 0;

  const run = (args: readonly string[], options: Partial<CliOptions> = {}) => {
    const urls = Object.fromEntries(DATABASES.map((name) => [name.toUpperCase(), server.url(name)]));
    const path = `${join(folder, 'bin')}:${process.env['PATH']}`;
    const env = { ...process.env, ...urls, PATH: path, XDG_STATE_HOME: join(folder, 'state') };
    return runCli(args, { cwd: folder, env, ...options });
  };

  /** Runs a command that must succeed, and returns all that it has printed. */
  async function runOk(command: string, ...more: string[]): Promise<string> {
    const { exit, stdout, stderr } = await run([...command.split(' ').slice(1), ...more]);
    if (exit !== 0) throw new Error(`${command} exited with ${exit}:\n${stdout}${stderr}`);
    return stdout + stderr;
  }

  async function runSql(sql: string): Promise<void> {
    const client = await connectPostgres(server.url('postgres'));
    try {
      await client.query(sql);
    } finally {
      await client.end();
    }
  }

  function writeConfig(
    name: string,
    nodes: Readonly<Record<string, readonly string[]>>,
    deployment?: object,
  ): Promise<void> {
    const toComponent = (database: string) => [
      ['bank', 'shop'].includes(database) ? 'participant' : database,
      { postgres: { url: { env: database.toUpperCase() } } },
    ];
    const config = {
      network: 'acme',
      vault: { folder: `./${name}-vault` },
      encryption: 'none',
      signing: { keyFile: './signing-key.pem' },
      nodes: Object.entries(nodes).map(([node, databases]) => ({
        name: node,
        protocol: 'canton',
        every: '1 day',
        deployment,
        components: Object.fromEntries(databases.map(toComponent)),
      })),
    };
    return writeFile(join(folder, `${name}.yaml`), JSON.stringify(config));
  }

  /** Pings until `work` has ended. */
  async function underLoad<T>(work: Promise<T>): Promise<T> {
    const state = { isOver: false };
    const ping = async () => {
      while (!state.isOver) await canton.ping();
    };
    return (await Promise.all([work.finally(() => Object.assign(state, { isOver: true })), ping()]))[0];
  }

  async function planRestore(...options: string[]): Promise<{ readonly file: string; readonly plan: RestorePlan }> {
    plans += 1;
    const file = `plan-${plans}.json`;
    await runOk(`ledgerhold restore plan --node bank --out ${file}`, ...options);
    return { file, plan: RestorePlan.parse(JSON.parse(await readFile(join(folder, file), 'utf8'))) };
  }

  /** Loses the participant's database, and does what `restore run` asks for. */
  async function loseAndRestoreBank(repeatable: Repeatable, ...options: string[]) {
    await canton.killBank();
    await runSql('DROP DATABASE bank WITH (FORCE)');
    let state = 'stopped';
    const startOffline = async () => {
      if (state === 'stopped') await canton.startBank({ connects: false });
      state = 'offline';
    };
    const connect = async () => {
      await canton.connectBank();
      await canton.ping();
    };
    return recover(run, ['--node', 'bank', ...options], {
      'offline-bank': () => {},
      'start-bank': startOffline,
      'additions-bank': async ({ directions }) => {
        await startOffline();
        await repeatable.dars?.();
        await repeatable.keyChanges?.();
        if (directions.some((each) => each.run.includes('reconnect_all'))) await connect();
        return repeatable.isPartial === true ? 'skip' : 'done';
      },
      'connect-bank': connect,
    });
  }

  const listStartSteps = ({ deployment }: RestorePlan) => deployment.start.map((step) => step.run).join('\n');

  async function listAnnouncedKeys(): Promise<string[]> {
    await canton.ping();
    return canton.listAnnouncedKeys();
  }

  /** Canton's console returns before the synchronizer has a key change. */
  const waitUntilRevoked = (key: string) =>
    pollUntilDefined(async () => !(await listAnnouncedKeys()).includes(key) || undefined, `the revocation of ${key}`);

  beforeAll(async () => {
    // Canton's JDBC driver refuses the cheap login of `startTestPostgres`.
    server = await (isReal ? startThrowawayPostgres() : startTestPostgres());
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-canton-'));
    for (const name of DATABASES) await runSql(`CREATE DATABASE ${name}`);
    await generateSigningKeyFile(join(folder, 'signing-key.pem'));
    await writeConfig('ledgerhold', { sync: ['mediator', 'sequencer'], bank: ['bank'], shop: ['shop'] });
    await writeConfig('whole', { whole: ['bank', 'mediator', 'sequencer'] });
    canton = await openDriver(server, folder);
    await canton.found();
    await canton.ping();
  }, TIME_LIMIT_MS);
  afterAll(async () => {
    await canton.stop();
    await server.stop();
    await rm(folder, { recursive: true });
  });

  const story = (title: string, play: () => Promise<void>) => test(title, play, TIME_LIMIT_MS);

  story('`serve --once` on a busy Canton network makes mutually consistent backups', async () => {
    const log = await underLoad(runOk('ledgerhold serve --once --verbose'));
    expect(log).toContain('sync: backup of mediator started');
    expect(log).not.toMatch(/sync: backup of mediator started.*participant ended/s);
    await runOk('ledgerhold restore plan --lost sync --lost bank --lost shop --out network');
  });

  story('a participant’s new encryption key triggers an extra backup, from which it is restored', async () => {
    const key = await canton.generateKey();
    await canton.addKey(key);
    expect(await run(['status', '--check'])).toMatchObject({ exit: 1, stdout: expect.stringContaining(key) });
    const log = await runOk('ledgerhold serve --once');
    expect(log.match(/\w+(?=: an extra backup is due)/g)).toEqual(['bank', 'sync']);
    await canton.ping();
    await loseAndRestoreBank({});
  });

  story('a restore re-uploads a DAR added after the backup before the participant connects', async () => {
    await canton.uploadDar({ vets: true });
    await canton.useDar();
    await canton.ping();
    expect(listStartSteps((await planRestore()).plan)).toContain(`the DAR ${DAR}-`);
    // With this tolerance the wait outlasts the run, however slow that is.
    const dars = () => canton.uploadDar({ vets: false });
    const { after } = await loseAndRestoreBank({ dars }, '--tolerance', '1 hour');
    const [, wait = ''] = /`(ledgerhold restore check .*?)`/.exec(after.join('\n')) ?? [];
    expect(await underLoad(runOk(wait, '--tolerance', '1 second'))).toMatch(/done: .*done: /s);
  });

  story('a participant restored from a backup taken before a key rotation can repeat the rotation', async () => {
    const [old = '', current = ''] = await listAnnouncedKeys();
    const key = await canton.generateKey();
    const steps = await runOk(`ledgerhold rotation begin --node bank --key ${key}`);
    const [, backup = '', backUp = ''] =
      /SAFE_TO_REVOKE: (\S+).*add_key.*remove_key.*`(ledgerhold backup .*?)`/s.exec(steps) ?? [];
    await canton.addKey(key);
    await canton.removeKey(old);
    await waitUntilRevoked(old);
    await runOk(backUp);

    // The operator overlooks the revocation.
    const { steps: done } = await loseAndRestoreBank(
      { keyChanges: () => canton.addKey(key), isPartial: true },
      '--set',
      backup,
    );
    expect(JSON.stringify(done)).toContain('2 key changes');
    expect(await run(['rotation', 'status', '--node', 'bank'])).toMatchObject({
      exit: 1,
      stdout: expect.stringContaining('bank/participant has forgotten 1 key change'),
    });
    await canton.removeKey(old);
    await runOk('ledgerhold rotation status --node bank');
    await canton.removeKey(current);
    await waitUntilRevoked(current);
    expect(await listAnnouncedKeys()).toEqual([key]);
  });

  // A stand-in would only repeat our belief that a participant gets an event whenever it connects.
  if (isReal)
    story('on an idle ledger a recovery restarts the participant once, and then starts its app', async () => {
      await writeConfig('split', { bank: ['bank'] }, { systemd: { units: ['participant', 'app'], user: true } });
      await runOk('ledgerhold backup --config split.yaml');
      await canton.ping();
      await canton.killBank();
      await runSql('DROP DATABASE bank WITH (FORCE)');
      let started = Promise.resolve();
      // Like systemd, it does not wait for the node.
      const start = async () => {
        started = canton.startBank({ connects: true });
      };
      await using systemd = await startFakeSystemd(join(folder, 'bin'), {
        participant: { start, stop: () => canton.killBank() },
      });
      const args = ['restore', 'run', '--config', 'split.yaml', '--fenced', '--json', '--done', 'additions-bank'];
      const goOn = async (tolerance: string, timeout: string) =>
        (await run([...args, '--tolerance', tolerance, '--timeout', timeout])).json();

      // However long the first start takes, the tolerance ends after it.
      const lostAt = Date.now();
      expect(await goOn('1 hour', '10s')).toMatchObject({
        step: { id: expect.stringMatching(/start-nodes|catch-up/) },
      });
      await started;
      const seconds = Math.ceil((Date.now() - lostAt) / 1000) + 30;
      expect(await goOn(`${seconds} seconds`, '5 minutes')).toMatchObject({ code: 'RECOVERED' });
      expect(systemd.changes).toEqual(['start participant', 'stop participant', 'start participant', 'start app']);
      await started;
      await canton.ping();
    });

  story('a recovery ends only with a live participant, although it restarts in the middle', async () => {
    await runOk('ledgerhold backup --node bank');
    await canton.ping();
    await canton.killBank();
    await runSql('DROP DATABASE bank WITH (FORCE)');
    const args = ['restore', 'run', '--node', 'bank', '--fenced', '--json', '--done', 'additions-bank'];
    const goOn = async (timeout: string) => (await run([...args, '--timeout', timeout])).json();
    expect(await goOn('1s')).toMatchObject({ step: { id: 'start-bank' } });
    await canton.startBank({ connects: false });
    expect(await goOn('1s')).toMatchObject({ step: { id: 'moving-bank' } });

    // Its ledger moves, and then it dies.
    await canton.connectBank();
    await canton.ping();
    await canton.killBank();
    await runSql(`SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE datname = 'bank'`);
    expect(await goOn('1s')).toMatchObject({ step: { id: 'start-bank' } });
    expect((await run(['backup', '--node', 'bank', '--json'])).json()).toMatchObject({ code: 'RESTORE_UNFINISHED' });

    await canton.startBank({ connects: true });
    await canton.ping();
    expect(await goOn('5 minutes')).toMatchObject({ code: 'RECOVERED', applied: [] });
    await canton.ping();
  });

  story('a restore test passes once the participant is connected to its restored synchronizer', async () => {
    await runOk('ledgerhold backup --config whole.yaml');
    await canton.stop();
    const { start, healthy } = await canton.prepareRestoreTest({ hasSynchronizer: true });
    const options = ['--start', start, '--healthy', healthy, '--stay', '2 seconds'];
    await runOk('ledgerhold restore test --config whole.yaml', ...options);
  });

  story('a restore test does not pass a participant that answers with 200, but never connects', async () => {
    const { start, healthy } = await canton.prepareRestoreTest({ hasSynchronizer: false });
    let interrupt: ((signal: TerminationSignal) => void) | undefined;
    const args = ['restore', 'test', '--node', 'bank', '--start', start, '--healthy', healthy, '--stay', '1 second'];
    const { exit } = await run(args, {
      onStart: (send) => {
        interrupt = send;
      },
      onStderr: (text) => /not healthy yet: .*connected-synchronizer/.test(text) && interrupt?.('SIGINT'),
    });
    expect(exit).toBe(130);
  });
}
