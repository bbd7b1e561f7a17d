import type { Command } from 'commander';
import type { HandlerFactory } from '../../command.ts';
import { definePreStartCheckCommand } from './check.ts';
import { defineExportRecordsCommand } from './records.ts';
import { defineReplica } from './replica.ts';
import { defineRestore } from './restore.ts';
import { defineSetup } from './setup.ts';
import { defineShip } from './ship.ts';
import { defineSnapshot } from './snapshot.ts';
import { defineStatus } from './status.ts';

/** The `lightning` subcommands, in the order in which a new user needs them. */
const SUBCOMMANDS = {
  replica: defineReplica,
  setup: defineSetup,
  check: definePreStartCheckCommand,
  snapshot: defineSnapshot,
  status: defineStatus,
  ship: defineShip,
  restore: defineRestore,
  records: defineExportRecordsCommand,
};

export function define(command: Command, act: HandlerFactory): void {
  for (const [name, defineSubcommand] of Object.entries(SUBCOMMANDS)) defineSubcommand(command.command(name), act);
}
