import type { Command } from 'commander';
import type { VerifyFlags } from '../../features/verify/verify-sets.ts';
import { withoutNewSpaceGrowth } from '../../io/new-space.ts';
import type { HandlerFactory } from '../command.ts';
import { IDENTITY_OPTION, PUBLIC_KEY_OPTION, VAULT_OPTION } from '../options.ts';

interface DumpsFlag {
  readonly dumps?: readonly string[];
}

/** Loads only what is asked for: a dump is read faster than all that proves sets is loaded. */
export function define(command: Command, act: HandlerFactory): void {
  command
    .argument('[set...]', 'node/number, a number, a slot, or latest; default: the newest of each node')
    .option('--all', 'every set; a vault without sets, as at a member, is always read completely')
    .option('--quick', 'only the structure, without reading the artifacts')
    .option('--no-chain-files', 'everything but chain files, for a member that takes none')
    .option('--no-checkpoint', 'read everything again, also what this config’s key has proved in the last 7 days')
    .option('--deep', 'also open every artifact and read its positions again')
    .option('--genesis <file...>', 'as --all, and prove who committed the blocks; with several chains: CHAIN=FILE')
    .option(...IDENTITY_OPTION)
    .option('--expect-head <sha256>', 'a manifest that must exist; finds removed newest sets')
    .option(
      '--remember <file>',
      'keep the state of this visit for the next one, which then finds removed parts; default: none',
    )
    .option('--compare <other...>', 'another member’s vault, or its file of --remember: finds a fork')
    .option('--dumps <file...>', 'no set, but dumps of a Canton network by pg_dump: whether they fit together')
    .option(...VAULT_OPTION)
    .option(...PUBLIC_KEY_OPTION)
    .action(
      act<VerifyFlags & DumpsFlag>(async (shell, flags, words) => {
        const { dumps } = flags;
        if (dumps !== undefined) {
          return (await import('../../features/verify/verify-dumps.ts')).verifyDumps(shell, dumps, { ...flags }, words);
        }
        return (await withoutNewSpaceGrowth(() => import('../../features/verify/verify-sets.ts'))).verifyVerb(
          shell,
          flags,
          words,
        );
      }),
    );
}
