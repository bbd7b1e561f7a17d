import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect } from '@jest/globals';
import { type Command } from '#core/restore/plan.ts';
import { type CliResult, runCli } from '../../support/cli/cli.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';
import type { Network } from './network.ts';
import type { Node } from './node.ts';

/** What the person does at each step at which `restore run` stops. */
type Chores = Readonly<Record<string, (directions: readonly Command[]) => Promise<void>>>;

/** The person at the command line. Their machine is a folder, and the vault lies outside of it. */
export interface Operator {
  run(...args: readonly string[]): Promise<CliResult>;
  /** Runs with `--json`, and requires exit code 0. */
  runJson(...args: readonly string[]): Promise<Record<string, unknown>>;
  /** Runs a printed line: Ledgerhold's own in this process, any other in a shell. Rejects unless it exits with 0. */
  paste(line: string, variables?: Readonly<Record<string, string>>): Promise<string>;
  /** Runs `backup` in a slot of its own. */
  tryBackup(): Promise<CliResult>;
  /** Requires that `backup` succeeds, and that the history has every confirmed payment. */
  backUp(): Promise<Record<string, unknown>>;
  /** Writes a plan to a new file. `text` is what was printed. */
  plan(...args: readonly string[]): Promise<{ readonly file: string; readonly text: string }>;
  /** Plans, runs the printed `restore apply`, and puts key and peers in place. Resolves to what `apply` printed. */
  restore(node: Node, ...planArgs: readonly string[]): Promise<string>;
  /** Like `restore`, but runs the plan's manual steps. Resolves to what `plan` printed. */
  restoreByHand(node: Node): Promise<string>;
  /** Repeats `restore run` until the node is recovered. Rejects if it stops at a step without a chore, or twice at one. */
  recover(node: Node, args: readonly string[], chores: Chores): Promise<void>;
  /** Deletes the config, the keys, the genesis and all plans, and runs `init --vault`. */
  replaceMachine(): Promise<void>;
}

/** Writes the config: bank-a is the monitor, bank-b the operator's own node, and all nodes must agree. */
export async function createOperator(network: Network): Promise<Operator> {
  const { clock, nodes } = network;
  const folder = join(network.folder, 'operator');
  const keys = generateKeys();
  let own = nodes[1];
  const writeConfig = () => writeFile(join(folder, 'ledgerhold.yaml'), JSON.stringify(buildConfig(network, own)));
  await mkdir(folder);
  await writeFile(join(folder, 'signing-key.pem'), keys.privateKey, { mode: 0o600 });
  await writeFile(join(folder, 'genesis.json'), await readFile(own.genesis));
  await writeFile(join(network.folder, 'start.sh'), '#!/bin/sh\n: > wanted\n', { mode: 0o755 });
  await writeConfig();
  let plans = 0;

  const run = (...args: readonly string[]) => runCli(args, { cwd: folder, now: clock.now });

  async function runOrThrow(...args: readonly string[]): Promise<CliResult> {
    const result = await run(...args);
    if (result.exit === 0) return result;
    throw new Error(`ledgerhold ${args.join(' ')} exits with ${result.exit}:\n${result.stdout}${result.stderr}`);
  }

  async function paste(line: string, variables: Readonly<Record<string, string>> = {}): Promise<string> {
    const isOwn = line.startsWith('ledgerhold ');
    const script = isOwn ? `printf '%s\\n' ${line}` : line;
    const options = { cwd: folder, env: { ...process.env, ...variables } };
    const { stdout } = await promisify(execFile)('/bin/sh', ['-c', script], options);
    return isOwn ? (await runOrThrow(...stdout.trimEnd().split('\n').slice(1))).stdout : stdout;
  }

  /** Plays the service manager, which `start.sh` asks for the node. From its start on, time passes until the backup. */
  async function superviseOwnNode(signal: AbortSignal): Promise<void> {
    while (!signal.aborted && !own.isRunning())
      await (existsSync(join(network.folder, 'wanted')) ? own.start() : sleep(20));
    if (own.isRunning() && network.consensus === 'raft') await network.send(nodes[0]);
    while (!signal.aborted) await clock.tick().then(() => sleep(50));
  }

  async function recover(node: Node, args: readonly string[], chores: Chores): Promise<void> {
    if (node !== own) {
      own = node;
      await writeConfig();
    }
    // An earlier recovery of the same network has left its request.
    await rm(join(network.folder, 'wanted'), { force: true });
    const left = new Map(Object.entries<Chores[string]>({ 'node-files': () => own.installFiles(nodes), ...chores }));
    for (let more = args; ;) {
      const ended = new AbortController();
      const onStderr = (text: string) => void (/Watching for|→ .* Back up/.test(text) && ended.abort());
      const options = { cwd: folder, now: clock.now, onStderr };
      const running = runCli(['restore', 'run', ...more, '--fenced', '--json', '--timeout', '400s'], options).finally(
        () => ended.abort(),
      );
      const [{ exit, json, stdout, stderr }] = await Promise.all([running, superviseOwnNode(ended.signal)]);
      if (exit === 0)
        return expect(json()).toMatchObject({ code: 'RECOVERED', recoveryMilliseconds: expect.any(Number) });
      // The backup of an earlier branch has to wait until that is the longer one.
      if (args.includes('--set') && stdout.includes('"NodeBehind"')) {
        await network.wait(5);
        continue;
      }
      const step = json()['step'] as { id: string; directions: Command[] } | undefined;
      const chore = left.get(step?.id ?? '');
      if (step === undefined || chore === undefined) throw new Error(`${JSON.stringify(step ?? json())}\n${stderr}`);
      expect(own.isRunning()).toBe(false);
      left.delete(step.id);
      await chore(step.directions);
      // The other steps must be seen to be done.
      more = ['find-survivors', 'restart-validators'].includes(step.id) ? ['--done', step.id] : [];
    }
  }

  async function plan(...args: readonly string[]): Promise<{ readonly file: string; readonly text: string }> {
    plans += 1;
    const file = `plan-${plans}.json`;
    return { file, text: (await runOrThrow('restore', 'plan', '--out', file, ...args)).stdout };
  }

  return {
    run,
    paste,
    plan,
    recover,
    async replaceMachine() {
      await rm(folder, { recursive: true });
      await mkdir(folder);
      await runOrThrow('init', '--vault', '../vault', '--public-key', await keys.signer.fingerprint());
    },
    runJson: async (...args) => (await runOrThrow(...args, '--json')).json(),
    async tryBackup() {
      await network.wait(1);
      return run('backup', '--json');
    },
    async backUp() {
      const lastPaid = Math.max(...network.payments.map(({ blockNumber }) => blockNumber));
      await network.waitForBlock(lastPaid);
      await network.wait(1);
      const sealed = (await runOrThrow('backup', '--json')).json();
      const head = sealed['head'] as { number: number; hash: string };
      expect(head.number).toBeGreaterThanOrEqual(lastPaid);
      expect(head.hash).toBe((await nodes[0].readBlock(head.number)).hash);
      return sealed;
    },
    async restore(node, ...planArgs) {
      const { text } = await plan('--datadir', node.datadir, ...planArgs);
      const [line = ''] = /ledgerhold restore apply .*/.exec(text) ?? [];
      const printed = await paste(line);
      await node.installFiles(nodes);
      return printed;
    },
    async restoreByHand(node) {
      const { file, text } = await plan('--datadir', node.datadir);
      const { steps } = JSON.parse(await readFile(join(folder, file), 'utf8')) as { steps: { run: string }[] };
      for (const step of steps) await paste(step.run);
      await node.installFiles(nodes);
      return text;
    },
  };
}

function buildConfig({ driver, nodes }: Network, own: Node): object {
  return {
    network: 'story',
    vault: { folder: '../vault' },
    encryption: 'none',
    signing: { keyFile: './signing-key.pem' },
    nodes: [
      {
        name: 'consortium',
        protocol: 'ethereum',
        client: driver.client,
        enabled: true,
        monitor: { rpc: nodes[0].url },
        validators: nodes.map(({ name, url }) => ({ name, rpc: url })),
        agreement: 'all',
        restore: {
          genesis: './genesis.json',
          binary: driver.binary,
          args: driver.args,
          validator: own.name,
          keyKeptElsewhere: true,
          datadir: own.datadir,
        },
        deployment: { commands: { dir: '..', start: './start.sh', stop: 'true' } },
      },
    ],
  };
}
