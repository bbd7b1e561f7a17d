import { type Command } from 'commander';
import { type OnlyFlags, restoreOnly } from '../../../features/restore/one-component.ts';
import { withFenced } from '../../../features/restore/plan/statement.ts';
import { BINARY_OPTION, GENESIS_OPTION } from '../../../features/restore/settings.ts';
import { IDENTITY_OPTION, PUBLIC_KEY_OPTION } from '../../../features/shared/trust.ts';
import { VAULT_OPTION } from '../../../features/shared/vaults.ts';
import type { HandlerFactory } from '../../command.ts';

/** `restore --only`. Its options also apply to the subcommands. */
export function defineOnly(command: Command, act: HandlerFactory): void {
  withFenced(command)
    .option(
      '--look-only',
      'unpack a stored state without proof that the old node is stopped: no node may start with it',
    )
    .option('--only <component>', 'only this component; with plan: refused if that would fork the node')
    .option(
      '--to <file|time|folder>',
      'the file for --only, or the new folder for a stored state; with plan: the latest time of the set, such as 2026-11-21T08:00, by default in the config’s time zone; with apply of a chain: a new data directory',
    )
    .option('--set <set>', 'node/number, a number, a slot, or latest; default: the newest good one')
    .option('--node <name>', 'where there are several')
    .option(...IDENTITY_OPTION)
    .option(...VAULT_OPTION)
    .option(...PUBLIC_KEY_OPTION)
    .option(...GENESIS_OPTION)
    .option(...BINARY_OPTION)
    .action(act<OnlyFlags>(restoreOnly));
}
