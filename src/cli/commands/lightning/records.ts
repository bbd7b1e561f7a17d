import { chmod, link, mkdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Command } from 'commander';
import { OLD_TABLE_PREFIX, renameTablesForInspection } from '../../../features/lightning/restore/readable.ts';
import { readNewestEntry } from '../../../features/lightning/vault/log.ts';
import { rebuildFromVault } from '../../../features/lightning/vault/rebuild.ts';
import { FileExists, FileNotWritten } from '../../../features/shared/new-file.ts';
import { resolveUserPath } from '../../../features/shared/paths.ts';
import { decryptionMeant, IDENTITY_OPTION } from '../../../features/shared/trust.ts';
import { UsageError } from '../../../features/shared/usage-error.ts';
import { openVault, parseVaultLocation } from '../../../features/shared/vaults.ts';
import { getErrorCode } from '../../../local/disk-errors.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';

interface Options {
  readonly node: string;
  readonly vault: string;
  readonly identity: string;
  readonly to: string;
}

export function recordsVerb(command: Command, act: HandlerFactory): void {
  command
    .description('invoices, payments and peers from the vault, as a database to read that lightningd cannot use')
    .requiredOption('--node <name>', 'the node, as the replica named it')
    .requiredOption('--vault <url>', 'the vault that `ship` has filled')
    .requiredOption(...IDENTITY_OPTION)
    .requiredOption('--to <file>', 'the new file, for sqlite3')
    .action(act<Options>(records));
}

async function records(shell: CliContext, { node, identity, ...options }: Options): Promise<CommandResult> {
  const vault = await openVault(parseVaultLocation(options.vault, shell.cwd), (path) => path);
  const decrypt = await decryptionMeant(shell, identity);
  const newest = await readNewestEntry({ vault, node });
  if (newest === undefined || decrypt === undefined)
    throw new UsageError(`${vault.url} has no change of ${node}`, 'Check --vault and --node.');
  const to = resolveUserPath(shell.cwd, options.to);
  // Nobody else may read it, or what it is made of.
  const folder = `${to}.unfinished`;
  await mkdir(folder, { mode: 0o700 }).catch(refuse(to));
  try {
    const database = join(folder, 'database');
    const version = await rebuildFromVault({ vault, node, decrypt, newest, to: database });
    const tables = renameTablesForInspection(database);
    await chmod(database, 0o600);
    // Unlike a renaming, this never replaces a file.
    await link(database, to).catch(refuse(to));
    const { at } = newest.header;
    return { exit: 0, code: 'WRITTEN', data: { node, file: to, version, at, tables }, text: textOf(to, version, at) };
  } finally {
    await rm(folder, { recursive: true });
  }
}

const refuse = (file: string) => (cause: unknown) => {
  if (getErrorCode(cause) === 'EEXIST') throw new FileExists(`${file} exists already`, 'Give another name.');
  throw new FileNotWritten(`${file} cannot be written`, `Check ${dirname(file)}.`, { cause });
};

const textOf = (file: string, version: number, at: string): string[] => [
  `${file} is to be read only: version ${version}, shipped at ${at}. The node may have gone on after it.`,
  `Each table has its name with ${OLD_TABLE_PREFIX} before it, so that lightningd cannot use it. For example:`,
  `  sqlite3 ${file} "SELECT * FROM ${OLD_TABLE_PREFIX}invoices"`,
];
