import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, cpSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { MEMORY_FOLDER } from '../../fakes/lightning/other-disk.ts';
import { type CliResult, runCli } from '../../support/cli/cli.ts';
import { recover, type Operator as Steps } from '../../support/restore/recover.ts';

/** Environment for lightningd and the commands: a PATH with this Node.js, as `setup` prints it for the service. */
export const SERVICE_ENV = {
  PATH: `${dirname(process.execPath)}:/usr/bin:/bin`,
  NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
};

const CLI = join(import.meta.dirname, '../../../dist/ledgerhold.js');
const HOUR_MS = 3_600_000;

/** Simulates an operator who follows the manual and the printed directions. Each machine is a folder. */
export class Operator implements AsyncDisposable {
  readonly #root: string = mkdtempSync(join(MEMORY_FOLDER, 'ln-'));
  readonly #replicaFolder: string = join(this.#root, 'replica');
  #recipient = '';
  #commands = 0;
  /** The replica's options `--node`. */
  #nodes: string[] = [];
  /** HOST:PORT=PIN */
  #address: string | undefined;
  /** The replica's options for a vault, if it waits for one. */
  #vault: string[] = [];
  /** The hour at which the story begins, so that the next scheduled backup is a day away at any time of day. */
  readonly #dailyAt = `${new Date().toISOString().slice(11, 13)}:00`;
  #stopReplica: ((signal: NodeJS.Signals) => Promise<unknown>) | undefined;

  static async create(): Promise<Operator> {
    const operator = new Operator();
    const root = operator.#root;
    const { identity, recipient } = await generateAgeIdentity();
    operator.#recipient = recipient;
    writeFileSync(join(root, 'identity.txt'), identity);
    writeFileSync(join(root, 'public-key.pem'), await generateSigningKeyFile(join(root, 'signing-key.pem')));
    return operator;
  }

  /** The `--lightning-dir` of a machine. */
  dir(machine: string): string {
    return join(this.#root, machine);
  }

  /** Runs a printed command, filling in only the vault's address. */
  type(command: string, cwd = this.#root): Promise<CliResult> {
    const [program, ...args] = command.replace('--vault URL', '--vault vault').split(' ');
    if (program !== 'ledgerhold') throw new Error(`not a command of ours: ${command}`);
    // An hour later each time: a slot gives one set at most.
    this.#commands += 1;
    const now = new Date(Date.now() + this.#commands * HOUR_MS);
    return runCli(args, { cwd, env: { ...SERVICE_ENV, HOME: this.#root }, now: () => now });
  }

  /** `ledgerhold lightning …` on a machine. */
  run(machine: string, command: string): Promise<CliResult> {
    return this.type(`ledgerhold lightning ${command} -- --lightning-dir=${this.dir(machine)} --regtest`);
  }

  /** Like `run` with `--json`. Resolves to the parsed output. */
  async query(machine: string, command: string): Promise<Record<string, unknown>> {
    return (await this.run(machine, `${command} --json`)).json();
  }

  /** The replica's HOST:PORT=PIN. */
  get address(): string {
    return this.#address ?? '';
  }

  /** The steps of `setup`. The replica then knows this machine's key beside those that it knew. */
  async setUp(machine: string): Promise<void> {
    const { stdout } = await this.run(machine, 'setup --node shop');
    assertOk(await this.run(machine, `setup --replica ${await this.startPrintedReplica(stdout)}`));
  }

  /** Resolves to the replica's HOST:PORT=PIN. */
  async startPrintedReplica(printed: string): Promise<string> {
    this.#nodes.push(...extract(printed, /ledgerhold lightning replica (.+)/).split(' '));
    await this.restartReplica();
    return this.#address ?? '';
  }

  /** Sets a machine up for a node that has no database yet. */
  async install(machine: string): Promise<void> {
    await this.setUp(machine);
    this.#addPluginLine(machine, await this.run(machine, 'setup'));
    assertOk(await this.run(machine, 'check'));
  }

  /** `ledgerhold backup` on a machine, whose config is lost with it. Resolves to its JSON. */
  async backUp(machine: string): Promise<Record<string, unknown>> {
    return (await this.type(`ledgerhold backup --config ${this.#writeConfig(machine)} --json`)).json();
  }

  /** `ledgerhold serve --once` on a machine. Resolves to what it has printed. */
  async serveOnce(machine: string): Promise<string> {
    const { stdout, stderr } = await this.type(`ledgerhold serve --once --config ${this.#writeConfig(machine)}`);
    return stdout + stderr;
  }

  /** Copies the replica's changes to a vault. */
  async ship(vault: string): Promise<void> {
    const options = `--vault ${vault} --recipient ${this.#recipient} --folder ${this.#replicaFolder}`;
    assertOk(await this.type(`ledgerhold lightning ship --node shop --once ${options}`));
  }

  /** `ledgerhold restore run` on a machine. Resolves to what it has printed. */
  async recover(machine: string, steps: Steps, ...flags: string[]): Promise<string> {
    let printed = '';
    const run = async (args: string[]) => {
      const result = await this.type(`ledgerhold ${args.join(' ')}`);
      printed += result.stdout + result.stderr;
      return result;
    };
    // The replica may not have noticed yet that the old node is gone.
    await recover(run, ['--config', this.#writeConfig(machine), '--identity', 'identity.txt', ...flags], {
      replica: () => {},
      ...steps,
    });
    return printed;
  }

  #writeConfig(machine: string): string {
    mkdirSync(this.dir(machine), { recursive: true });
    const config = join(this.dir(machine), 'ledgerhold.yaml');
    const settings = {
      network: 'shop',
      vault: { folder: join(this.#root, 'vault') },
      encryption: { recipients: [this.#recipient] },
      signing: { keyFile: join(this.#root, 'signing-key.pem') },
      nodes: [{ name: 'shop', protocol: 'lightning', folder: join(this.dir(machine), 'regtest'), at: this.#dailyAt }],
    };
    writeFileSync(config, JSON.stringify(settings));
    return config;
  }

  lose(machine: string): void {
    rmSync(this.dir(machine), { recursive: true });
  }

  /** Does what `restore` has printed, up to the start of lightningd. Throws if a command fails. */
  async follow(machine: string, { stdout }: CliResult): Promise<void> {
    for (const step of stdout.slice(stdout.search(/^ {2}1\. /m)).split('\n')) {
      for (const [command] of step.matchAll(/ledgerhold [^`]+/g)) {
        const result = assertOk(await this.type(command));
        if (command.includes('lightning setup')) this.#addPluginLine(machine, result);
      }
    }
  }

  /** Copies the replica's disk. Resolves to a function that rolls the replica back to the copy. */
  async copyReplica(): Promise<() => Promise<void>> {
    const copy = `${this.#replicaFolder}-copy`;
    await this.restartReplica(() => cpSync(this.#replicaFolder, copy, { recursive: true }));
    return () =>
      this.restartReplica(() => {
        rmSync(this.#replicaFolder, { recursive: true });
        renameSync(copy, this.#replicaFolder);
      });
  }

  /** Restarts the replica so that each change waits for this vault. */
  async useVault(folder: string): Promise<void> {
    this.#vault = ['--vault', folder, '--recipient', this.#recipient];
    await this.restartReplica();
  }

  /** The next replica is on a new machine, and has only the vault and the identity. */
  async loseReplica(): Promise<void> {
    await this.killReplica();
    rmSync(this.#replicaFolder, { recursive: true });
    this.#vault.push('--identity', 'identity.txt');
  }

  async killReplica(): Promise<void> {
    await this.#stopReplica?.('SIGKILL');
  }

  /** Starts the replica at the address that it had. `meanwhile` runs while it is stopped. */
  async restartReplica(meanwhile?: () => void): Promise<void> {
    await this.#stopReplica?.('SIGTERM');
    meanwhile?.();
    const listen = this.#address?.split('=')[0] ?? '127.0.0.1:0';
    const options = [...this.#nodes, ...this.#vault, '--listen', listen, '--folder', this.#replicaFolder];
    const child = spawn(process.execPath, [CLI, 'lightning', 'replica', ...options], {
      cwd: this.#root,
      env: { ...SERVICE_ENV, HOME: this.#root },
    });
    const ended = once(child, 'close');
    this.#stopReplica = (signal) => {
      child.kill(signal);
      return ended;
    };
    const listening = Promise.withResolvers<void>();
    let stderr = '';
    child.stderr.on('data', (chunk: Buffer) => {
      stderr += chunk.toString();
      if (stderr.includes('It keeps')) listening.resolve();
    });
    void ended.then(() => listening.reject(new Error(stderr)));
    await listening.promise;
    this.#address = extract(stderr, /This replica is (\S+)/);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.killReplica();
    rmSync(this.#root, { recursive: true });
  }

  #addPluginLine(machine: string, { stdout }: CliResult): void {
    const lines = extract(stdout, /(important-plugin=.+\n.+)/).replace(/\n +/, '\n');
    appendFileSync(join(this.dir(machine), 'regtest/config'), `${lines}\n`);
  }
}

function extract(text: string, pattern: RegExp): string {
  const value = pattern.exec(text)?.[1];
  if (value === undefined) throw new Error(`${pattern} is not in: ${text}`);
  return value;
}

function assertOk(result: CliResult): CliResult {
  if (result.exit !== 0) throw new Error(`exit code ${result.exit}: ${result.stdout}${result.stderr}`);
  return result;
}
