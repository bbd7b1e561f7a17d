import type { CommandModule } from '../command.ts';
import { defineRestore } from '../commands/restore/restore.ts';
import { defineCantonRestore } from './canton/restore.ts';
import { defineKey } from './ethereum/key.ts';

/** `restore`, with the subcommands that concern only one ledger. */
export const define: CommandModule['define'] = (command, act) =>
  defineRestore(command, act, [defineKey, defineCantonRestore]);
