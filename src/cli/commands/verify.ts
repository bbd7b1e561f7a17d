import type { Command } from 'commander';
import { UsageError } from '#features/shared/usage-error.ts';
import { withoutV8NewSpaceGrowth } from '#io/system/new-space.ts';
import type { HandlerFactory } from '../command.ts';
import { IDENTITY_OPTION, NO_RECORD_OPTION, PUBLIC_KEY_OPTION, VAULT_OPTION } from '../options/options.ts';
import type { VerifyFlags } from './verify-vault.ts';

interface FileFlags {
  readonly dumps?: readonly string[];
  readonly report?: string;
}

/** Imports each handler only when it runs: reading a dump takes less time than loading the code that verifies sets. */
export function define(command: Command, act: HandlerFactory): void {
  command
    .argument('[backup...]', 'node/number, a number, a scheduled time, or latest; default: the newest of each node')
    .option('--all', 'every backup; a vault without backups, as at a member, is always read completely')
    .option('--quick', 'only the structure, without reading the backed-up files')
    .option('--no-chain-files', 'everything but chain files, for a member that receives none')
    .option(
      '--checkpoint <file>',
      'as --all, but save what was verified here: later runs read a chain’s new files and a share of the old',
    )
    .option(
      '--no-checkpoint',
      'read everything again: ignore an interrupted run’s saved progress, and what was verified in the last 7 days',
    )
    .option('--deep', 'also decrypt every file, and check its contents again')
    .option('--genesis <file...>', 'as --all, and verify who committed the blocks; with several chains: CHAIN=FILE')
    .option(...IDENTITY_OPTION)
    .option(...NO_RECORD_OPTION)
    .option('--expect-head <sha256>', 'a manifest that must exist; finds removed newest backups', (hash) =>
      hash.toLowerCase(),
    )
    .option(
      '--remember <file>',
      'save the vault’s state here, so that the next run detects removed parts; default: none',
    )
    .option('--ended <chain...>', 'with --vault and --remember: chains whose copy may be old')
    .option('--compare <other...>', 'another member’s vault, or its --remember file; detects a fork')
    .option('--dumps <file...>', 'check whether pg_dump files of a Canton network can be restored together')
    .option('--report <file>', 'check the signature of a report; with --public-key alone it needs no vault')
    .option(...VAULT_OPTION)
    .option(...PUBLIC_KEY_OPTION)
    .action(
      act<VerifyFlags & FileFlags>(async (cli, { dumps, report, ...flags }, sets) => {
        if (dumps !== undefined) {
          const message = '--dumps cannot be used with backups or other options of verify';
          if (hasOtherInput({ ...flags, report }, sets)) throw new UsageError(message, 'Give only the files.');
          return (await import('./verify-dumps.ts')).runVerifyDumps(cli, dumps);
        }
        if (report !== undefined) {
          const { vault: _, publicKey: __, ...others } = flags;
          const message = '--report cannot be used with backups or these options';
          if (hasOtherInput(others, sets)) throw new UsageError(message, 'Give only --public-key and --vault.');
          return (await import('./report.ts')).runVerifyReport(cli, report, flags);
        }
        const handler = await withoutV8NewSpaceGrowth(() => import('./verify-vault.ts'));
        return handler.runVerify(cli, flags, sets);
      }),
    );
}

/** Commander may set these to true if their `--no-` options are absent. */
const NEGATED_FLAGS = ['chainFiles', 'record'];

const hasOtherInput = (flags: object, sets: readonly string[]): boolean =>
  sets.length > 0 ||
  Object.entries(flags).some(
    ([name, value]) => value !== undefined && !(NEGATED_FLAGS.includes(name) && value === true),
  );
