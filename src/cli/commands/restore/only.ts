import type { Command } from 'commander';
import { NodeName } from '#core/names.ts';
import { ExtractJson, extractComponent } from '#features/restore/kinds/file/extract.ts';
import { assertSetBelongsToNode } from '#features/restore/survey/choose-set.ts';
import { type ComponentSource } from '#features/restore/survey/open-component.ts';
import type { VaultAccess } from '#features/shared/context.ts';
import { UsageError, warnOfIgnoredOptions } from '#features/shared/usage-error.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { IDENTITY_OPTION, NO_RECORD_OPTION, PUBLIC_KEY_OPTION, VAULT_OPTION } from '../../options/options.ts';
import { formatExtractedComponent, formatPipedComponent } from '../../render/restore/only.ts';
import { BINARY_OPTION, GENESIS_OPTION, NO_CHAIN, pickChainOptions } from './client-options.ts';
import { loadRestoreVaultContext } from './context.ts';
import { addFenceOptions, type FenceFlags, toFenceConfirmation } from './fence-options.ts';

interface ExtractComponentFlags extends VaultAccess, FenceFlags, ComponentSource {
  readonly lookOnly?: boolean;
  readonly only?: string;
  readonly to?: string;
}

/** Defines `restore --only`, which extracts one component. `options.ts` shares these options with the subcommands. */
export function defineExtractComponentCommand(command: Command, act: HandlerFactory): void {
  addFenceOptions(command)
    .option(
      '--look-only',
      'unpack a stored state without checking that the old node is stopped; never start a node from it',
    )
    .option('--only <component>', 'the component to write to --to')
    .option('--to <file|folder>', 'the file for --only, - for a pipe, or the new folder for a stored state')
    .option('--set <set>', 'node/number, a number, a scheduled time, or latest; default: the newest good one')
    .option('--node <name>', 'the node, if there are several')
    .option(...IDENTITY_OPTION)
    .option(...NO_RECORD_OPTION)
    .option(...VAULT_OPTION)
    .option(...PUBLIC_KEY_OPTION)
    .option(...GENESIS_OPTION)
    .option(...BINARY_OPTION)
    .action(act<ExtractComponentFlags>(runExtractComponent));
}

async function runExtractComponent(
  cli: CliContext,
  flags: ExtractComponentFlags,
  [argument]: readonly string[],
): Promise<CommandResult> {
  if (argument !== undefined) {
    throw new UsageError(
      `restore has no subcommand "${argument}"`,
      `To recover a node, run \`ledgerhold restore run --node ${NodeName.safeParse(argument).data ?? 'NAME'}\`. \`ledgerhold restore --help\` lists the other subcommands.`,
    );
  }

  const { only: component, to, set, node, lookOnly = false } = flags;
  assertSetBelongsToNode(node, set);
  if (component === undefined || to === undefined) {
    throw new UsageError(
      'restore needs a subcommand, or both --only and --to',
      'To recover a node, use `ledgerhold restore run`. `ledgerhold restore plan` only shows the steps.',
    );
  }
  const pipe = STDOUT_NAMES.includes(to) ? requirePipe(cli, to) : undefined;
  const ctx = await loadRestoreVaultContext(cli, flags);
  warnOfIgnoredOptions(ctx, pickChainOptions(flags), NO_CHAIN);
  const fenced = toFenceConfirmation(flags);
  const result = await extractComponent(ctx, { ...flags, component, to, pipe, lookOnly, fenced });

  const text = formatExtractedComponent(result);
  if (pipe !== undefined) cli.note(formatPipedComponent(result));
  return { exit: 0, code: 'WRITTEN', data: result, schema: ExtractJson, text: pipe === undefined ? text : [] };
}

const STDOUT_NAMES = ['-', '/dev/stdout', '/dev/fd/1'];

function requirePipe({ flags, writeData }: CliContext, to: string): NonNullable<CliContext['writeData']> {
  if (flags.json)
    throw new UsageError(
      `--json and --to ${to} would both write to stdout`,
      'Leave out --json, and use the exit code.',
    );
  if (writeData === undefined)
    throw new UsageError(
      `--to ${to} would write the backup to the terminal`,
      'Pipe it into a program, as in `| pg_restore --list`, or name a file.',
    );
  return writeData;
}
