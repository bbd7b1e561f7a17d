import type { Command } from 'commander';
import { formatBytes } from '../../features/shared/format.ts';
import { UsageError } from '../../features/shared/usage-error.ts';
import { fetchPostgres, selectPostgresRelease } from '../../io/postgres/packages/fetch.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';

export function define(command: Command, act: HandlerFactory): void {
  command
    .command('install')
    .description(
      'fetch programs and a server of a version from conda-forge, or from its mirror in CONDA_CHANNEL_ALIAS, for this user alone',
    )
    .argument('<version...>', 'major versions, such as 16: those of the servers that are backed up')
    .action(act(installPostgres));
}

/** conda-forge builds it into its servers from this version on. */
const FIRST_WITH_ICU = 17;
const WITHOUT_ICU = `Servers before ${FIRST_WITH_ICU} have no ICU: to drill databases that sort by it, install the system's packages.`;

interface Installed {
  /** Always: with the server come the programs. */
  readonly part: 'server';
  readonly version: string;
  readonly folder: string;
  /** It was there before. */
  readonly kept: boolean;
}

async function installPostgres(shell: CliContext, _flags: object, versions: readonly string[]): Promise<CommandResult> {
  const installed: Installed[] = [];
  for (const offer of versions.map((version) => selectPostgresRelease(majorIn(version)))) {
    const { version, packages } = offer;
    const bytes = packages.reduce((sum, each) => sum + each.bytes, 0);
    shell.note(`PostgreSQL ${version}: ${formatBytes(bytes)} from conda-forge, unless it is there`);
    const done = await fetchPostgres(offer, { environment: shell.env, signal: shell.signal });
    installed.push({ part: 'server', version, ...done });
  }
  return {
    exit: 0,
    code: 'INSTALLED',
    data: { installed },
    text: [
      ...installed.map(
        ({ version, kept, folder }) => `PostgreSQL ${version}: ${kept ? 'was there' : 'installed'}, ${folder}`,
      ),
      '`backup`, `restore` and `drill` find them by themselves.',
      ...(versions.some((version) => Number(version) < FIRST_WITH_ICU) ? [WITHOUT_ICU] : []),
    ],
  };
}

function majorIn(version: string): number {
  if (/^\d+$/.test(version)) return Number(version);
  throw new UsageError(
    `${version} is no major version of PostgreSQL`,
    'Write it as in `ledgerhold postgres install 16`.',
  );
}
