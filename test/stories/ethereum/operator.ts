import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from '@jest/globals';
import { type CliResult, runCli } from '../../support/cli/cli.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';
import type { Network } from './network.ts';
import type { Node } from './node.ts';

/** The person at the command line, in the network's folder. */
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
}

/** Writes the config: bank-a is the monitor, and all nodes must agree. */
export async function createOperator(network: Network): Promise<Operator> {
  const { folder, clock, nodes } = network;
  await writeFile(join(folder, 'signing-key.pem'), generateKeys().privateKey, { mode: 0o600 });
  await writeFile(join(folder, 'ledgerhold.yaml'), JSON.stringify(buildConfig(network)));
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

  async function waitForNextSlot(): Promise<void> {
    const next = clock.now().getTime() + 1000;
    await network.waitUntil('the next second', async () => clock.now().getTime() >= next);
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
    runJson: async (...args) => (await runOrThrow(...args, '--json')).json(),
    async tryBackup() {
      await waitForNextSlot();
      return run('backup', '--json');
    },
    async backUp() {
      const lastPaid = Math.max(...network.payments.map(({ blockNumber }) => blockNumber));
      await network.waitForBlock(lastPaid);
      await waitForNextSlot();
      const sealed = (await runOrThrow('backup', '--json')).json();
      const head = sealed['head'] as { number: number; hash: string };
      expect(head.number).toBeGreaterThanOrEqual(lastPaid);
      expect(head.hash).toBe((await nodes[0].readBlock(head.number)).hash);
      return sealed;
    },
    async restore(node, ...planArgs) {
      const { text } = await plan(...planArgs);
      const [line = ''] = /ledgerhold restore apply .*/.exec(text) ?? [];
      const printed = await paste(line.replace('DATADIR', node.datadir));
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

function buildConfig({ driver, nodes }: Network): object {
  return {
    network: 'story',
    vault: { folder: './vault' },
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
        restore: { genesis: './genesis.json', binary: driver.binary, args: driver.args },
      },
    ],
  };
}
