import type { Command } from 'commander';
import { SnapshotJson, toSnapshotJson } from '../../../features/lightning/use-cases/json.ts';
import { uploadStoppedNodeDatabase } from '../../../features/lightning/use-cases/snapshot.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { formatSnapshotUploadedMessage } from '../../render/lightning/results.ts';
import { LIGHTNINGD_ARGUMENTS } from './options.ts';

export function defineSnapshot(command: Command, act: HandlerFactory): void {
  command
    .description('send the stopped node’s database to the replica: at setup, or after it ran without the plugin')
    .argument(...LIGHTNINGD_ARGUMENTS)
    .action(act(runUploadSnapshot));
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
