import { type Command, Option } from 'commander';
import { RESTORE_SOURCES } from '#ledgers/lightning/replication/restore/decide.ts';
import { checkBeforeStart } from '#ledgers/lightning/replication/use-cases/check.ts';
import { installPlugin } from '#ledgers/lightning/replication/use-cases/install.ts';
import {
  DatabaseRestoreJson,
  PluginSetupJson,
  ReplicaHealthJson,
  ShipJson,
  SnapshotJson,
  StartCheckJson,
  toDatabaseRestoreJson,
  toPluginSetupJson,
  toReplicaHealthJson,
  toShipJson,
  toSnapshotJson,
  toStartCheckJson,
} from '#ledgers/lightning/replication/use-cases/json.ts';
import {
  exportDatabaseForInspection,
  RecordsJson,
  type RecordsRequest,
} from '#ledgers/lightning/replication/use-cases/records.ts';
import { type ReplicaRequest, runReplica } from '#ledgers/lightning/replication/use-cases/replica.ts';
import { type DatabaseRestoreRequest, restoreDatabase } from '#ledgers/lightning/replication/use-cases/restore.ts';
import { type PluginSetupRequest, setUpPlugin } from '#ledgers/lightning/replication/use-cases/setup.ts';
import { type ShipRequest, shipToVault } from '#ledgers/lightning/replication/use-cases/ship.ts';
import { uploadStoppedNodeDatabase } from '#ledgers/lightning/replication/use-cases/snapshot.ts';
import { queryReplicaHealth, type ReplicaHealth } from '#ledgers/lightning/replication/use-cases/status.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { IDENTITY_OPTION, VAULT_OPTION } from '../../options/options.ts';
import {
  collectNodePin,
  collectReferencePort,
  LIGHTNINGD_ARGUMENTS,
  parseHours,
  parseIntervalSeconds,
  parseListenAddress,
  parsePositive,
  parseReplicaOption,
  parseWholeSeconds,
} from './options.ts';
import {
  formatDatabaseRestore,
  formatRecordsExportedMessage,
  formatSetupNextSteps,
  formatShipResult,
  formatSnapshotUploadedMessage,
  formatStartCheck,
} from './render/results.ts';
import { formatReplicaDetails, formatReplicaHealth } from './render/status.ts';

/** The subcommands are in the order in which a new user needs them. */
export function define(command: Command, act: HandlerFactory): void {
  command
    .command('replica')
    .description('store every change to the nodes’ databases on this machine, until stopped')
    .option('--node <name=pin>', 'a node and its key fingerprint, from `lightning setup`; repeatable', collectNodePin)
    .option(
      '--reference <name=port>',
      'a node that uses Core Lightning’s own `backup` plugin, through an SSH tunnel to 127.0.0.1:PORT',
      collectReferencePort,
    )
    .addOption(
      new Option('--listen <host:port>', 'the address that nodes connect to')
        .argParser(parseListenAddress)
        .default({ port: 9740 }, 'port 9740 on every address'),
    )
    .option('--folder <path>', 'where the databases are stored', 'lightning-replica')
    .option('--compact-at <megabytes>', 'snapshot a node’s database after this much change', parsePositive, 256)
    .option('--verify-every <hours>', 'how often to rebuild and check each database', parseHours, 24)
    .option('--vault <url>', 'for a node without a second machine: each change waits until this vault has it, too')
    .option('--recipient <age1...>', 'with --vault: age public keys to encrypt the changes for')
    .option('--identity <file>', 'with --vault, on a new machine: the age identity that decrypts the vault')
    .action(act<ReplicaRequest>((cli, request) => runReplica(createBaseContext(cli), request)));

  command
    .command('setup')
    .description('create this node’s key and the plugin’s settings, and print the remaining steps')
    .option('--node <name>', 'the name under which the replica stores this node (default: lightning)')
    .option('--replica <host:port=pin>', 'the replica’s address and pin, as it prints them', parseReplicaOption)
    .option(
      '--alone-after <seconds>',
      'how long the node waits for an unreachable replica before it continues alone (default: 0, always wait)',
      parseWholeSeconds,
    )
    .option(
      '--install',
      'with lightningd stopped: also send its database, add the plugin to its config, and check both',
    )
    .addOption(new Option('--stop', 'like --install, but stop lightningd first').implies({ install: true }))
    .argument(...LIGHTNINGD_ARGUMENTS)
    .action(act(runPluginSetup));

  command
    .command('check')
    .description('before lightningd starts, bring its database up to date, and check that it will be replicated')
    .option('--rows', 'compare every row with the newest database of the replica, which can take minutes')
    .option('--wait <seconds>', 'how long to wait for an unreachable replica', parseWholeSeconds, 30)
    .argument(...LIGHTNINGD_ARGUMENTS)
    .action(act(runPreStartCheck));

  command
    .command('snapshot')
    .description('send the stopped node’s database to the replica: at setup, or after it ran without the plugin')
    .argument(...LIGHTNINGD_ARGUMENTS)
    .action(act(runUploadSnapshot));

  command
    .command('status')
    .description('show whether the replica has every change, and whether a restore would work')
    .argument(...LIGHTNINGD_ARGUMENTS)
    .action(
      act(async (cli, _, args) => toStatusResult(await queryReplicaHealth(createBaseContext(cli), { args }), args)),
    );

  command
    .command('ship')
    .description('copy the changes of a replica on this machine to a vault, until stopped')
    .requiredOption('--node <name>', 'the node’s name on the replica')
    .requiredOption('--vault <url>', 'a path, s3://bucket/prefix, gs://… or azure://…')
    .requiredOption('--recipient <age1...>', 'age public keys to encrypt the changes for')
    .option('--folder <path>', 'the replica’s folder', 'lightning-replica')
    .option('--every <seconds>', 'how often to copy new changes', parseIntervalSeconds, 60)
    .option('--check-every <hours>', 'how often to verify the vault: new files, and some older ones', parseHours, 24)
    .option('--once', 'exit as soon as the vault has everything')
    .action(act(runShipToVault));

  command
    .command('restore')
    .description('restore the newest database on a new machine, or nothing: an older one would lose channel funds')
    .option(
      VAULT_OPTION[0],
      'the vault that `ship` writes to, which is checked for newer changes (default: ask the replica)',
    )
    .option('--spool <folder>', 'the old node’s current `ledgerhold-spool`, if any (default: next to the new database)')
    .addOption(new Option('--lost <place...>', 'a source that is lost for good').choices(RESTORE_SOURCES))
    .argument(...LIGHTNINGD_ARGUMENTS)
    .action(act(runRestore));

  command
    .command('records')
    .description('export invoices, payments and peers from the vault, as a database that lightningd cannot use')
    .requiredOption('--node <name>', 'the node’s name on the replica')
    .requiredOption('--vault <url>', 'the vault that `ship` writes to')
    .requiredOption(...IDENTITY_OPTION)
    .requiredOption('--to <file>', 'the SQLite file to create')
    .action(act(runExportRecords));
}

type SetupFlags = Omit<PluginSetupRequest, 'args'>;

async function runPluginSetup(cli: CliContext, flags: SetupFlags, args: readonly string[]): Promise<CommandResult> {
  const setup = await (flags.install === true ? installPlugin : setUpPlugin)(createBaseContext(cli), {
    ...flags,
    args,
  });
  return {
    exit: 0,
    code: 'WRITTEN',
    data: toPluginSetupJson(setup),
    schema: PluginSetupJson,
    text: formatSetupNextSteps(setup),
  };
}

async function runPreStartCheck(
  cli: CliContext,
  flags: { rows?: boolean; wait: number },
  args: readonly string[],
): Promise<CommandResult> {
  const check = await checkBeforeStart(createBaseContext(cli), { ...flags, args });
  const exit = check.status === 'GUARDED' ? 0 : 1;
  return {
    exit,
    code: check.status,
    data: toStartCheckJson(check),
    schema: StartCheckJson,
    text: formatStartCheck(check),
  };
}

async function runUploadSnapshot(cli: CliContext, _: object, args: readonly string[]): Promise<CommandResult> {
  const result = await uploadStoppedNodeDatabase(createBaseContext(cli), { args });
  return {
    exit: 0,
    code: 'STORED',
    data: toSnapshotJson(result),
    schema: SnapshotJson,
    text: formatSnapshotUploadedMessage(result, args),
  };
}

const STATUS_EXITS = { IN_STEP: 0, FAULT: 1, NOTHING_YET: 3, NODE_AWAY: 4 } as const;

export const toStatusResult = (health: ReplicaHealth, args: readonly string[]): CommandResult => ({
  exit: STATUS_EXITS[health.status],
  code: health.status === 'FAULT' ? health.fault.code : health.status,
  data: toReplicaHealthJson(health),
  schema: ReplicaHealthJson,
  text: formatReplicaHealth(health, args),
  details: formatReplicaDetails(health.replica),
});

async function runShipToVault(cli: CliContext, request: ShipRequest): Promise<CommandResult> {
  const result = await shipToVault(createBaseContext(cli), request);
  const exit = result.status === 'SHIPPED' ? 0 : 1;
  return { exit, code: result.status, data: toShipJson(result), schema: ShipJson, text: formatShipResult(result) };
}

const RESTORE_EXITS = { RESTORED: 0, PLACE_AWAY: 3, CLOSE_ONLY: 5 } as const;

async function runRestore(
  cli: CliContext,
  flags: Omit<DatabaseRestoreRequest, 'args'>,
  args: readonly string[],
): Promise<CommandResult> {
  const result = await restoreDatabase(createBaseContext(cli), { ...flags, args });
  const data = toDatabaseRestoreJson(result);
  const text = formatDatabaseRestore(result, args);
  return { exit: RESTORE_EXITS[result.status], code: result.status, data, schema: DatabaseRestoreJson, text };
}

async function runExportRecords(cli: CliContext, request: RecordsRequest): Promise<CommandResult> {
  const records = await exportDatabaseForInspection(createBaseContext(cli), request);
  return {
    exit: 0,
    code: 'WRITTEN',
    data: { ...records },
    schema: RecordsJson,
    text: formatRecordsExportedMessage(records),
  };
}
