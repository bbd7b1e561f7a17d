import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve as resolvePath } from 'node:path';
import { createSchedule } from '#core/time/schedule.ts';
import type { CountingVault } from '#test/fakes/counting-vault.ts';
import { buildToyChain, type ToyChain } from '#test/support/chain/toy-chain.ts';
import { buildBranch } from '#test/support/chain/toy-network.ts';
import { listTimesUpTo, NETWORK, writeChainRuns } from '#test/support/growth/long-histories.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';
import { putChainSummary } from '#vault/chain/state.ts';

const ROOT = join(import.meta.dirname, '../..');
export const keys = generateKeys();

const HOURS_AFTER_NOON = new Date().getUTCHours() - 12;
/** A zone where noon has just passed, so that no backup becomes due for three hours. `Etc/GMT+1` is behind UTC. */
export const TIME_ZONE = `Etc/GMT${HOURS_AFTER_NOON < 0 ? '' : '+'}${HOURS_AFTER_NOON}`;

export const getLastSlot = (hours: number): Date => createSchedule(hours * 3600, TIME_ZONE).last(new Date());

/** Writes the history of the node `chain` up to now: four runs a day, with a block each. One more block is not saved. */
export async function buildChainHistory(vault: CountingVault, runs: number, last = getLastSlot(6)): Promise<ToyChain> {
  const chain = await buildToyChain(buildBranch(runs + 1, 1));
  await writeChainRuns({ vault, keys, node: 'chain' }, chain, listTimesUpTo(last, runs, 6));
  await putChainSummary(vault, keys.signer, 'chain');
  return chain;
}

export const describeChainNode = (rpc: string) => ({
  name: 'chain',
  enabled: true,
  timesADay: 4,
  protocol: 'ethereum',
  client: 'geth',
  monitor: { rpc },
  validators: [{ name: 'one', rpc }],
});

export function writeConfig(folder: string, config: object): string {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'key.pem'), keys.privateKey, { mode: 0o600 });
  const common = { network: NETWORK, timeZone: TIME_ZONE, encryption: 'none', signing: { keyFile: './key.pem' } };
  writeFileSync(join(folder, 'ledgerhold.yaml'), JSON.stringify({ ...common, ...config }));
  return folder;
}

/** Writes a config, and its vault in a folder. */
export function writeFolderSite(folder: string, vault: CountingVault, config: object): string {
  for (const [key, body] of vault.objects) {
    mkdirSync(dirname(join(folder, 'vault', key)), { recursive: true });
    writeFileSync(join(folder, 'vault', key), body);
  }
  return writeConfig(folder, { ...config, vault: { folder: './vault' } });
}

export interface CliOptions {
  /** The built checkout whose CLI runs. Default: this one. */
  readonly checkout?: string | undefined;
  readonly nodeOptions?: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
  /** Ends the command with SIGTERM, which does not count as a failure. */
  readonly interruptAfterSeconds?: number;
}

/** Runs the built CLI, and resolves to its output. Rejects if it fails. `doctor` may: it finds databases unreachable. */
export function runCli(cwd: string, argv: readonly string[], options: CliOptions = {}): Promise<string> {
  const { checkout = ROOT, nodeOptions = [], interruptAfterSeconds = 0 } = options;
  const cli = resolvePath(checkout, 'dist/ledgerhold.js');
  const env = { ...process.env, HOME: cwd, XDG_STATE_HOME: cwd, XDG_CACHE_HOME: cwd, ...options.env };
  const settings = { cwd, env, maxBuffer: 2 ** 26, timeout: 1000 * interruptAfterSeconds };
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [...nodeOptions, cli, ...argv], settings, (error, stdout) => {
      if (error === null || (interruptAfterSeconds > 0 && error.killed === true) || argv[0] === 'doctor')
        resolve(stdout);
      else reject(new Error(`${error.message}\n${stdout}`));
    });
  });
}
