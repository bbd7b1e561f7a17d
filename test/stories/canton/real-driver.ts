import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdir, realpath, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { DAR, type DATABASES, type Driver } from './driver.ts';
import { createSupervisor, type Supervisor } from './supervisor.ts';

type Name = (typeof DATABASES)[number];

const CONSOLE = fileURLToPath(new URL('console.canton', import.meta.url));

/** A transaction times out while a cold JVM warms up, or until a topology change has reached the other node. */
const ATTEMPTS = 5;

/** Each node's reference configuration in Canton's `config` folder, and its place in that. */
const NODES = {
  sequencer: { file: 'sequencer.conf', path: 'sequencers.sequencer' },
  mediator: { file: 'mediator.conf', path: 'mediators.mediator' },
  bank: { file: 'participant.conf', path: 'participants.participant' },
  shop: { file: 'shop.conf', path: 'participants.shop' },
} as const;

/** The reference has one participant. */
const SHOP = `include required("remote/participant.conf")
canton.participants.shop {
  storage = \${_shared.storage}
  ledger-api.port = 10011
  admin-api.port = 10012
  http-ledger-api.port = 10015
  # Otherwise it could prune only after a week.
  init.ledger-api.max-deduplication-duration = 1s
}
canton.features.enable-testing-commands = yes
`;

const SEQUENCER_URL = 'https://localhost:10038';
const HEALTH_URL = 'http://localhost:10004/health';

export interface RealDriver extends Driver, Pick<Console, 'ask'> {
  /** Runs `bank`, with the settings of the last `startBank`. */
  readonly supervisor: Supervisor;
  waitForBank(): Promise<void>;
  /** Of the process of the nodes other than `bank`. */
  killOthers(): Promise<void>;
  startOthers(): Promise<void>;
}

/**
 * `program`: the `bin/canton` of Canton 3.5 or later. The nodes run with its reference configurations, so with TLS,
 * and on ports 10001 to 10044 of this machine. `bank` is a daemon under a supervisor. The other nodes share a process,
 * whose console also administers `bank`.
 */
export async function openRealDriver(
  program: string,
  server: ThrowawayPostgres,
  folder: string,
  databasePorts: Partial<Record<Name, number | undefined>> = {},
): Promise<RealDriver> {
  const config = join(folder, 'config');
  await cp(join(dirname(await realpath(program)), '..', 'config'), config, { recursive: true });
  await promisify(execFile)('bash', ['gen-test-certs.sh'], { cwd: join(config, 'tls') });
  await writeFile(join(config, NODES.shop.file), SHOP);
  // Each process writes `log/canton.log` in its own folder.
  for (const name of ['bank', 'others']) await mkdir(join(folder, name));

  const formatLiveLogin = (name: Name) =>
    `portNumber = ${databasePorts[name] ?? server.port}, databaseName = ${name}, user = postgres, password = "${server.password}"`;

  /** Writes what an operator adds to the reference, and returns the arguments that start the nodes. */
  async function configure(file: string, names: readonly Name[], formatLogin = formatLiveLogin, more = '') {
    const lines = [
      `_TLS_CERT_LOCATION = "${join(config, 'tls')}"`,
      'POSTGRES_USER = postgres, POSTGRES_PASSWORD = ""',
      // The reference serves metrics on every interface, and on one port for all processes.
      'canton.monitoring.metrics.reporters = []',
      // Without it, a participant of Canton 3.8 has no repair service.
      'canton.features.enable-repair-commands = yes',
      ...names.map((name) => `canton.${NODES[name].path}.storage.config.properties { ${formatLogin(name)} }`),
      more,
    ];
    await writeFile(join(config, file), lines.join('\n'));
    return [
      'daemon',
      ...[...names.map((name) => NODES[name].file), file].flatMap((each) => ['-c', join(config, each)]),
    ];
  }
  const configureBank = (more = '') => configure('bank.conf', ['bank'], formatLiveLogin, more);

  const supervisor = createSupervisor(program, await configureBank(), join(folder, 'bank'));
  let others: Console | undefined;
  let bankId = '';
  const ask = async (command: string) => {
    if (others === undefined) throw new Error(`no console runs to take "${command}"`);
    return others.ask(command);
  };
  const askAgainOnFailure = async (command: string) => {
    const { crashes } = supervisor;
    for (let attempt = 1; attempt < ATTEMPTS; attempt += 1) {
      if ((await ask(command).catch(() => undefined)) !== undefined) return;
      supervisor.assertNoCrashSince(crashes);
    }
    await ask(command);
  };
  const waitForBank = async () => {
    const { crashes } = supervisor;
    const probe = () => {
      supervisor.assertNoCrashSince(crashes);
      return ask('bank ready').catch(() => undefined);
    };
    await pollUntilDefined(probe, 'the start of bank', 1000);
  };
  const startOthers = async (command: string) => {
    const args = await configure('others.conf', ['sequencer', 'mediator', 'shop']);
    others = startConsole(program, args, join(folder, 'others'));
    await others.ask(command);
  };
  return {
    ask,
    supervisor,
    waitForBank,
    killOthers: async () => others?.kill(),
    startOthers: () => startOthers('shop id'),
    async found() {
      await supervisor.start();
      await startOthers('shop found');
      await waitForBank();
      bankId = await ask('bank id');
      for (const node of ['shop', 'bank'])
        await ask(`${node} join ${SEQUENCER_URL} ${join(config, 'tls/root-ca.crt')}`);
    },
    ping: () => askAgainOnFailure(`shop ping ${bankId}`),
    killBank: () => supervisor.kill(),
    async startBank({ connects }) {
      await configureBank(
        connects ? '' : `canton.${NODES.bank.path}.parameters.connect-to-synchronizers-on-startup = false`,
      );
      await supervisor.start();
      await waitForBank();
    },
    connectBank: async () => void (await ask('bank reconnect')),
    generateKey: () => ask('bank generate'),
    addKey: async (key) => void (await ask(`bank add ${key}`)),
    removeKey: async (key) => void (await ask(`bank remove ${key}`)),
    listAnnouncedKeys: async () => (await ask(`shop announced ${bankId}`)).split(' '),
    uploadDar: async ({ vets }) => void (await ask(`bank upload ${DAR} ${vets}`)),
    async useDar() {
      await ask(`shop upload ${DAR} true`);
      await askAgainOnFailure(`shop use ${DAR} ${bankId}`);
    },
    async prepareRestoreTest({ hasSynchronizer }) {
      const formatLogin = (name: Name) =>
        Object.entries({ portNumber: 'PORT', databaseName: 'DATABASE', user: 'USER', password: 'PASSWORD' })
          .map(([key, part]) => `${key} = \${DRILL_${name === 'bank' ? 'PARTICIPANT' : name.toUpperCase()}_${part}}`)
          .join(', ');
      const names = hasSynchronizer ? (['sequencer', 'mediator', 'bank'] as const) : (['bank'] as const);
      const args = await configure('test.conf', names, formatLogin);
      return { start: [program, ...args].map(quoteShellArg).join(' '), healthy: HEALTH_URL };
    },
    stop: async () => void (await Promise.all([supervisor.kill(), others?.kill()])),
  };
}

interface Console {
  /** Runs a command of `console.canton`. One at a time. */
  ask(command: string): Promise<string>;
  kill(): Promise<void>;
}

function startConsole(program: string, args: readonly string[], cwd: string): Console {
  const child = spawn(program, [...args, '--bootstrap', CONSOLE], { cwd });
  const closed = once(child, 'close');
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  let output = '';
  const remember = (text: unknown) => {
    output = `${output}${String(text)}\n`.slice(-4000);
  };
  child.stderr.on('data', remember);
  child.stdin.on('error', remember);
  return {
    async ask(command) {
      child.stdin.write(`${command}\n`);
      for (let next = await lines.next(); next.done !== true; next = await lines.next()) {
        const [, outcome, value = ''] = /^answer (ok|failed) (.*)/.exec(next.value) ?? [];
        if (outcome === 'ok') return value;
        if (outcome === 'failed') throw new Error(`"${command}" failed: ${value}\n${output}`);
        remember(next.value);
      }
      throw new Error(`Canton exited with ${(await closed)[0]} before it answered "${command}":\n${output}`);
    },
    async kill() {
      child.kill('SIGKILL');
      child.stdout.resume();
      await closed;
    },
  };
}
