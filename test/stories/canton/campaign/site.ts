import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { SetBackupJson } from '#features/backup/sets/json.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { type CliResult, runCli } from '#test/support/cli/cli.ts';
import { recover } from '#test/support/restore/recover.ts';
import type { Backup } from '../../campaign/rounds.ts';
import { followPlan, openShell } from './by-hand.ts';
import { isParticipant, NODE_ROLES, type Role } from './canton-config.ts';
import type { Network } from './network.ts';
import { createOperator, type RecoveryListener } from './operator.ts';
import { type Loss, NODE, type Storage, type StorageSetting, type Target } from './storage/storage.ts';

export type RunLedgerhold = (
  args: readonly string[],
  options: { readonly cwd: string; readonly env: NodeJS.ProcessEnv },
) => Promise<Pick<CliResult, 'exit' | 'stdout' | 'stderr'>>;

/** Ledgerhold's config and vault for one node, which consists of some of a network's databases. */
export interface Site {
  readonly network: Network;
  readonly storage: Loss;
  readonly roles: readonly Role[];
  backUp(): Promise<Backup>;
  /** Does only what Ledgerhold asks for. The nodes of other operators start first. */
  recover(target: Target, listener: RecoveryListener): Promise<void>;
}

/** A site whose servers and vault are on this machine. */
export interface LocalSite extends Site {
  /** Has the config and the vault. */
  readonly folder: string;
  /** Runs a command that must succeed, and returns its stdout. */
  run(args: readonly string[]): Promise<string>;
}

/** A hang that `restore run` does not name must not take its default of half an hour. */
const WAIT_OPTIONS = ['--timeout', '3 minutes', '--stay', '1 second'];

/** These are about the test's vault and storage, and say nothing about one backup. */
const SETUP_WARNING = /^encryption: none:| is on the node’s own host:| is captured before |^the vault has no data of /;

export async function createSite(
  { host, network, roles }: StorageSetting,
  storage: Storage,
  folder: string,
  backupProgram: RunLedgerhold = runCli,
): Promise<LocalSite> {
  await mkdir(folder);
  await generateSigningKeyFile(join(folder, 'signing-key.pem'));
  const options = { cwd: folder, env: { ...(storage.env ?? host.env), XDG_STATE_HOME: join(folder, 'state') } };

  /** After an upgrade or a failover, the same components have other addresses. */
  const updateConfig = () => writeConfig(folder, network.plan.name, roles, storage);
  const tryRun = (args: readonly string[]) => updateConfig().then(() => runCli(args, options));

  async function runOk(program: RunLedgerhold, args: readonly string[]): Promise<string> {
    await updateConfig();
    const { exit, stdout, stderr } = await program(args, options);
    if (exit !== 0) throw new Error(`ledgerhold ${args.join(' ')} exited with ${exit}:\n${stdout}${stderr}`);
    return stdout;
  }
  const run = (args: readonly string[]) => runOk(runCli, args);

  return {
    network,
    storage,
    roles,
    folder,
    run,
    async backUp() {
      const startedAt = performance.now();
      const stdout = await runOk(backupProgram, ['backup', '--json']);
      const { set, verdict, warnings } = SetBackupJson.parse(JSON.parse(stdout));
      const ofBackup = warnings.filter((warning) => !SETUP_WARNING.test(warning));
      return { set, verdict, warnings: ofBackup, seconds: Math.round(performance.now() - startedAt) / 1000 };
    },
    async recover(target, listener) {
      const others = NODE_ROLES.filter((role) => !roles.includes(role));
      if (others.length > 0) await network.start(others);

      const { operator, startNodes } = createOperator(network, listener);
      await storage.recover(target, {
        folder,
        run,
        tryRun,
        startNodes,
        note: (fact) => listener.note(fact),
        followPlan: (args, ofStorage) =>
          followPlan(`ledgerhold restore plan ${args.join(' ')}`, openShell(folder, options.env), {
            ...operator,
            ...ofStorage,
          }),
        recover: async (args, ofStorage) =>
          void (await recover(tryRun, [...args, ...WAIT_OPTIONS], { ...operator, ...ofStorage })),
      });
    },
  };
}

/** Ledgerhold runs one restore at a time for each network and node on a machine, so the networks’ names differ. */
async function writeConfig(folder: string, network: string, roles: readonly Role[], storage: Storage): Promise<void> {
  const components = roles.map((role) => [
    role,
    { role: isParticipant(role) ? 'participant' : role, ...storage.toComponent(role) },
  ]);
  const config = {
    network,
    vault: { folder: './vault' },
    encryption: 'none',
    signing: { keyFile: './signing-key.pem' },
    nodes: [{ name: NODE, protocol: 'canton', components: Object.fromEntries(components) }],
  };
  await writeFile(join(folder, 'ledgerhold.yaml'), JSON.stringify(config));
}
