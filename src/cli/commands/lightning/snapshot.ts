import type { Command } from 'commander';
import { LIGHTNINGD_ARGUMENTS, replicaOf } from '../../../features/lightning/commands/node.ts';
import { readDatabaseVars } from '../../../features/lightning/database-vars.ts';
import { withLockedDatabase } from '../../../features/lightning/restore/locked-database.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';

export function snapshotVerb(command: Command, act: HandlerFactory): void {
  command
    .description(
      'give the replica the whole database of the stopped node: at the start, or after changes without the plugin',
    )
    .argument(...LIGHTNINGD_ARGUMENTS)
    .action(act((shell, _, args) => snapshot(shell, args)));
}

async function snapshot(shell: CliContext, args: readonly string[]): Promise<CommandResult> {
  const { folder, settings, database: file, connect } = await replicaOf(shell, args);
  const version = await withLockedDatabase(folder, file, async () => {
    const replica = await connect(settings.lease);
    try {
      // First, so that the replica knows of this version even if the upload fails.
      await replica.report(readDatabaseVars(file) ?? {});
      return await replica.upload(file);
    } finally {
      await replica.close();
    }
  });
  const text = [`The replica has ${file}, version ${version}.`, 'Start lightningd: each change goes there first.'];
  return { exit: 0, code: 'STORED', data: { node: settings.node, version }, text };
}
