import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { test } from '@jest/globals';
import type { CliResult } from '../support/cli/cli.ts';
import { PROGRAM } from '../support/cli/fixture.ts';
import { pollUntilDefined } from '../support/processes.ts';

export type ShellResult = Pick<CliResult, 'exit' | 'stdout' | 'stderr'>;

/** A home folder and a network namespace, so that a node can have its default files and ports. */
export interface Host {
  readonly address: string;
  readonly home: string;
  /** Runs a script in the home folder, with the node's programs and `ledgerhold` on the PATH. */
  readonly attempt: (script: string) => Promise<ShellResult>;
  /** Like `attempt`, but rejects unless it succeeds. Resolves to its standard output. */
  readonly run: (script: string) => Promise<string>;
  /** Repeats a script until it succeeds. */
  readonly until: (script: string) => Promise<string>;
  /** Starts a command, and starts it again whenever it ends, like a unit with `Restart=always`. */
  readonly supervise: (command: string) => Service;
  /** Kills its services and empties its home folder. The recovery page and the key are put back. */
  readonly lose: () => Promise<void>;
}

export interface Service {
  /** For `deployment.commands`. */
  readonly commands: { readonly start: string; readonly stop: string };
  readonly readLog: () => string;
}

/** Hosts that reach each other and nothing else. */
export interface Lan extends AsyncDisposable {
  /** A folder that outlives every host. */
  readonly shared: string;
  addHost(name: string): Promise<Host>;
}

const KEPT_FILES = ['ledgerhold-recovery.txt', 'identity.txt'];
const RESTART_MS = 2000;

/** Defines a test of the program that this variable names. */
export function testOnLan(title: string, variable: string, play: (lan: Lan) => Promise<void>): void {
  const program = process.env[variable];
  const canRun = program !== undefined && spawnSync('unshare', ['--net', 'ip', 'link']).status === 0;
  const playOnLan = async () => {
    await using lan = await openLan(dirname(resolve(program ?? '')));
    await play(lan);
  };
  (canRun ? test : test.skip)(`${title} (needs ${variable} and root)`, playOnLan, 3_600_000);
}

/** The two commands of a host's recovery page. */
export const readRecoveryPage = ({ home }: Host): string[] =>
  readFileSync(join(home, 'ledgerhold-recovery.txt'), 'utf8').match(/(?<=^ {2})ledgerhold .*/gm) ?? [];

/** The namespace lasts until this process ends, which it does with the test. */
async function openNamespace(): Promise<ChildProcess> {
  const holder = spawn('unshare', ['--net', 'sh', '-c', 'ip link set lo up && echo && exec cat']);
  await once(holder.stdout, 'data');
  return holder;
}

async function openLan(programs: string): Promise<Lan> {
  const shared = mkdtempSync(join(tmpdir(), 'lan-'));
  const script = `#!/bin/sh\nexec '${process.execPath}' '${PROGRAM}' "$@"\n`;
  writeFileSync(join(shared, 'ledgerhold'), script, { mode: 0o755 });
  const { JAVA_HOME, NODE_COMPILE_CACHE } = process.env;
  const PATH = [shared, programs, dirname(process.execPath), process.env['PATH']].join(':');
  const holders: ChildProcess[] = [];
  const kills: (() => Promise<unknown>)[] = [];

  async function addHost(name: string): Promise<Host> {
    const holder = await openNamespace();
    const address = `192.0.2.${holders.push(holder)}`;
    const home = join(shared, name);
    mkdirSync(home);
    const options = { cwd: home, env: { PATH, HOME: home, JAVA_HOME, NODE_COMPILE_CACHE } };
    const enter = (line: string) => [`--net=/proc/${holder.pid}/ns/net`, 'bash', '-eo', 'pipefail', '-c', line];
    const services: ReturnType<typeof superviseProcess>[] = [];
    const kill = () => Promise.all(services.splice(0).map((service) => service.kill()));
    kills.push(kill);

    const attempt: Host['attempt'] = (line) =>
      new Promise((end) => {
        execFile('nsenter', enter(line), options, (error, stdout, stderr) =>
          end({ exit: (error === null ? 0 : (error.code ?? 1)) as ShellResult['exit'], stdout, stderr }),
        ).stdin?.end();
      });
    const run: Host['run'] = async (line) => {
      const { exit, stdout, stderr } = await attempt(line);
      if (exit === 0) return stdout;
      const logs = services.map((service) => service.readLog().slice(-2000));
      throw new Error([`${name}: \`${line}\` exits with ${exit}:`, stdout, stderr, ...logs].join('\n'));
    };
    const hub = holders[0]?.pid;
    await run(
      holder.pid === hub
        ? 'ip link add name lan type bridge'
        : `ip link add name lan type veth peer name ${name} netns ${hub}
           nsenter --net=/proc/${hub}/ns/net ip link set dev ${name} master lan up`,
    );
    await run(`ip address add ${address}/24 dev lan && ip link set dev lan up`);
    return {
      address,
      home,
      attempt,
      run,
      // The last attempt says why.
      until: (line) => pollUntilDefined(() => run(line).catch(() => undefined), line, 1000).catch(() => run(line)),
      supervise: (command) => {
        const launch = () => spawn('nsenter', enter(`exec ${command}`), { ...options, detached: true });
        const service = superviseProcess(launch, mkdtempSync(join(shared, 'service-')));
        services.push(service);
        return service;
      },
      lose: async () => {
        await kill();
        const kept = KEPT_FILES.map((file) => join(home, file))
          .filter((path) => existsSync(path))
          .map((path) => ({ path, bytes: readFileSync(path) }));
        rmSync(home, { recursive: true });
        mkdirSync(home);
        for (const { path, bytes } of kept) writeFileSync(path, bytes, { mode: 0o600 });
      },
    };
  }

  return {
    shared,
    addHost,
    [Symbol.asyncDispose]: async () => {
      await Promise.all(kills.map((kill) => kill()));
      for (const holder of holders) holder.kill();
      rmSync(shared, { recursive: true });
    },
  };
}

/** Its commands reach it through two files in `folder`. */
function superviseProcess(launch: () => ChildProcess, folder: string): Service & { kill(): Promise<void> } {
  const stopped = join(folder, 'stopped');
  const running = join(folder, 'running');
  let isKilled = false;
  let log = '';

  async function runOnce(): Promise<void> {
    const child = launch();
    const ended = once(child, 'exit');
    for (const stream of [child.stdout, child.stderr]) stream?.on('data', (chunk) => (log += String(chunk)));
    while (child.exitCode === null && child.signalCode === null) {
      if (isKilled) process.kill(-Number(child.pid), 'SIGKILL');
      else if (existsSync(stopped) && !child.killed) child.kill();
      await Promise.race([ended, sleep(100)]);
    }
  }

  const loop = (async () => {
    for (; !isKilled; await sleep(RESTART_MS)) {
      writeFileSync(running, '');
      if (!existsSync(stopped)) await runOnce();
      rmSync(running);
    }
  })();
  return {
    commands: { start: `rm -f ${stopped}`, stop: `touch ${stopped}; while [ -e ${running} ]; do sleep 1; done` },
    readLog: () => log,
    kill: () => {
      isKilled = true;
      return loop;
    },
  };
}
