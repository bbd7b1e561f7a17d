import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { SetBackupJson } from '../../../../src/features/backup/sets/json.ts';
import { generateSigningKeyFile } from '../../../../src/local/keys/key-file-signer.ts';
import type { CliResult } from '../../../support/cli/cli.ts';
import { type Operator, recover } from '../../../support/restore/recover.ts';
import type { Backup } from '../../campaign/rounds.ts';
import { NODE_ROLES, type Role } from './canton-config.ts';
import type { Network } from './network.ts';
import type { OrdererRows } from './orderer-rows.ts';

export type RunLedgerhold = (
  args: readonly string[],
  options: { readonly cwd: string; readonly env: NodeJS.ProcessEnv },
) => Promise<Pick<CliResult, 'exit' | 'stdout' | 'stderr'>>;

/** Ledgerhold's config and vault for one node, which consists of some of a network's databases. */
export interface Site {
  readonly network: Network;
  /** Runs a command that must succeed, and returns its stdout. */
  run(args: readonly string[]): Promise<string>;
  backUp(): Promise<Backup>;
  /** Stops the site's nodes, and drops their databases. */
  lose(): Promise<void>;
  /** Does only what `restore run` asks for. `onRestored` gets the rows before any node has started. */
  recover(set: string, onRestored: (rows: OrdererRows) => void): Promise<void>;
}

const NODE = 'site';

/** A hang that `restore run` does not name must not take its default of half an hour. */
const WAIT_OPTIONS = ['--timeout', '3 minutes', '--stay', '1 second'];

/** The test's vault is not encrypted, and is on this machine. Neither says anything about a backup. */
const TEST_VAULT_WARNING = /^encryption: none:| is on the node’s own host:/;

export async function createSite(
  network: Network,
  roles: readonly Role[],
  folder: string,
  programs: { readonly backup: RunLedgerhold; readonly restore: RunLedgerhold },
): Promise<Site> {
  const nodes = NODE_ROLES.filter((role) => roles.includes(role));
  await writeConfig(folder, network.plan.name, roles);

  /** After an upgrade, the same components have the successor's addresses. */
  function getOptions() {
    const urls = Object.fromEntries(roles.map((role) => [role.toUpperCase(), network.getDatabaseUrl(role)]));
    return { cwd: folder, env: { ...process.env, ...urls, XDG_STATE_HOME: join(folder, 'state') } };
  }

  async function runOk(program: RunLedgerhold, args: readonly string[]): Promise<string> {
    const { exit, stdout, stderr } = await program(args, getOptions());
    if (exit !== 0) throw new Error(`ledgerhold ${args.join(' ')} exited with ${exit}:\n${stdout}${stderr}`);
    return stdout;
  }

  return {
    network,
    run: (args) => runOk(programs.restore, args),
    async backUp() {
      const startedAt = performance.now();
      const stdout = await runOk(programs.backup, ['backup', '--json']);
      const { set, verdict, warnings } = SetBackupJson.parse(JSON.parse(stdout));
      const ofBackup = warnings.filter((warning) => !TEST_VAULT_WARNING.test(warning));
      return { set, verdict, warnings: ofBackup, seconds: Math.round(performance.now() - startedAt) / 1000 };
    },
    async lose() {
      await network.stop(nodes);
      await network.dropDatabases(roles);
    },
    async recover(set, onRestored) {
      const state = { isStarted: false, mayConnect: true };
      const start = async () => {
        if (!state.isStarted) onRestored(await network.readRows());
        state.isStarted = true;
        await network.start(nodes);
      };

      // No DAR or key is ever added, so the operator has none to add again.
      const operator: Operator = {
        [`offline-${NODE}`]: () => Object.assign(state, { mayConnect: false }),
        [`additions-${NODE}`]: () => {},
        [`start-${NODE}`]: async () => {
          await start();
          if (state.mayConnect) await network.connect();
        },
        [`connect-${NODE}`]: () => network.connect(),
        'outside-members': () => {},
      };
      await recover((args) => programs.restore(args, getOptions()), ['--set', set, ...WAIT_OPTIONS], operator);
    },
  };
}

/** Ledgerhold runs one restore at a time for each network and node on a machine, so the networks’ names differ. */
async function writeConfig(folder: string, network: string, roles: readonly Role[]): Promise<void> {
  const components = roles.map((role) => [role, { postgres: { url: { env: role.toUpperCase() } } }]);
  const config = {
    network,
    vault: { folder: './vault' },
    encryption: 'none',
    signing: { keyFile: './signing-key.pem' },
    nodes: [{ name: NODE, protocol: 'canton', components: Object.fromEntries(components) }],
  };

  await mkdir(folder);
  await generateSigningKeyFile(join(folder, 'signing-key.pem'));
  await writeFile(join(folder, 'ledgerhold.yaml'), JSON.stringify(config));
}
