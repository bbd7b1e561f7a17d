import { type Command, Option } from 'commander';
import { UsageError } from '#features/shared/usage-error.ts';
import type { HandlerFactory } from '../../command.ts';
import { listOwnOptions } from '../../help/help.ts';
import { shortenHelp } from '../../help/short-help.ts';

const VAULT = ['--vault', '--public-key'];
const BACKUP = ['--node', '--set', '--identity', '--no-record', ...VAULT];
const RESTORE = [...BACKUP, '--only', '--to', '--genesis', '--binary'];

/** `restore` parses its own options wherever they stand. These are the ones that each subcommand reads. */
const SHARED: Readonly<Record<string, readonly string[]>> = {
  run: RESTORE,
  plan: RESTORE,
  apply: RESTORE,
  copy: ['--node', '--set', '--identity', ...VAULT],
  approve: ['--because', ...VAULT],
  check: VAULT,
  resume: ['--node'],
  key: ['--node', '--to', '--identity', ...VAULT],
  users: BACKUP,
  'await-dedup': ['--node'],
};

const UNTIL = [
  '--to <time>',
  'the latest time of the backup, such as 2026-11-21T08:00, by default in the config’s time zone',
] as const;
const ONLY = ['--only <component>', 'only this component; refused if that would fork the node'] as const;
const OLDER = ['--older', 'pass over newer backups that an unknown key has signed'] as const;

/** Those that mean something else in a subcommand, or that several have. */
const MEANINGS: Readonly<Record<string, readonly (readonly [flags: string, description: string])[]>> = {
  run: [
    UNTIL,
    ONLY,
    OLDER,
    ['--no-record', 'do not record that the backup was read; the recovery itself is always recorded'],
  ],
  plan: [UNTIL, ONLY, OLDER],
  apply: [
    ['--to <folder>', 'for a chain: the new data directory'],
    ['--node <name>', 'refuse a plan for another node'],
    ['--set <set>', 'refuse a plan for another backup'],
    ['--only <component>', 'refuse a plan for other components'],
  ],
  key: [
    ['--to <file>', 'the new file; only its owner can read it'],
    ['--node <name>', 'the chain, if there are several'],
  ],
  copy: [['--identity <file>', 'for a dump: the key to name in the printed command']],
  approve: [['--because <reason>', 'why you approve it; recorded with the approval']],
  users: [['--set <set>', 'node/number, a number, or a scheduled time; default: the last backup before the restore']],
};

/** In the order of the help. Any other option comes first, under `Options`. */
const GROUPS = Object.entries({
  'What to restore:': 'node lost set to older only at accept',
  'The old node:': 'fenced because fenced-by set-aside look-only',
  'Waiting and continuing:': 'done skip timeout stay take-over abandon',
  'Vault and keys:': 'identity vault public-key no-record',
  'Canton and Splice:': 'apart timeline with-repairs tolerance jobs',
  'Databases in RDS:': 'security-group for use new-names workflow',
  'Geth, Quorum and Besu:': 'client binary genesis survivor compare rpc',
  'Chains, MultiChain and Lightning:': 'datadir',
});

const findGroup = (option: Option): number => GROUPS.findIndex(([, names]) => names.split(' ').includes(option.name()));
const hasOption = ({ options }: Command, long: string | undefined): boolean => options.some((own) => own.long === long);

const COMMON_RUN_OPTIONS = ['dry-run', 'node', 'at', 'set', 'identity', 'fenced', 'done', 'abandon'];

/** A shorter list needs no headings. */
const MIN_GROUPED_OPTIONS = 8;

/** Gives each subcommand the options of `restore` that it reads, and groups them in its help. */
export function arrangeOptions(restore: Command): void {
  for (const command of restore.commands) {
    for (const [flags, description] of MEANINGS[command.name()] ?? []) command.option(flags, description);
    for (const { long = '', flags, description } of restore.options)
      if (SHARED[command.name()]?.includes(long) && !hasOption(command, long)) command.option(flags, description);
  }
  for (const command of [restore, ...restore.commands].filter(({ options }) => options.length >= MIN_GROUPED_OPTIONS)) {
    command.configureHelp({
      ...command.configureHelp(),
      visibleOptions: () =>
        [...listOwnOptions(command), new Option('-h, --help', 'show this help')].toSorted(
          (a, b) => findGroup(a) - findGroup(b),
        ),
      groupItems: (_, visible, getHeading) =>
        Map.groupBy(visible, (item) => (item instanceof Option && GROUPS[findGroup(item)]?.[0]) || getHeading(item)),
    });
    if (command.name() === 'run') shortenHelp(command, COMMON_RUN_OPTIONS);
    // Most readers look for a subcommand, which lists its own options.
    if (command === restore) shortenHelp(command, []);
  }
}

/** The subcommands that would break the promise of `--look-only`. */
const CHANGING = ['run', 'apply', 'test', 'copy', 'approve', 'resume', 'failover', 'key', 'users', 'remove'];

/** Makes each subcommand warn of the options of `restore` that it ignores, or refuse those that promise safety. */
export const withOptionCheck =
  (restore: Command, act: HandlerFactory): HandlerFactory =>
  (run) =>
  (...received) => {
    const command = received.at(-1) as Command;
    const ignored = restore.options.filter(
      (option) => restore.getOptionValueSource(option.attributeName()) === 'cli' && !hasOption(command, option.long),
    );
    const checked: typeof run = async (cli, ...rest) => {
      for (const { long = '' } of ignored) {
        const why = `it is not an option of \`restore ${command.name()}\``;
        if (long === '--look-only' && CHANGING.includes(command.name()))
          throw new UsageError(
            `${long} would not prevent any change: ${why}`,
            hasOption(command, '--dry-run') ? 'To change nothing, use --dry-run.' : 'Leave it out.',
          );
        cli.warn(`${long} has no effect: ${why}`);
      }
      return run(cli, ...rest);
    };
    return act(checked)(...received);
  };
