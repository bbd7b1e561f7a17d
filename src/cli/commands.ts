import * as ledgers from '#protocols/lists/commands.ts';
import type { CommandEntry } from './command.ts';
import * as ownCommands from './ledgers/table.ts';

const entry = (name: string, summary: string, load: CommandEntry['load']): CommandEntry => ({ name, summary, load });

/** The commands in `--help` under their headings, everyday commands first. */
export const COMMAND_GROUPS: Readonly<Record<string, readonly CommandEntry[]>> = {
  Everyday: [
    entry(
      'status',
      'show whether each node can be restored now, and how much would be lost',
      () => import('./commands/sets/status.ts'),
    ),
    entry('backup', 'take a backup now', () => import('./commands/sets/backup.ts')),
    entry('list', 'list the backups in the vault', () => import('./commands/sets/sets.ts')),
    entry('restore', 'restore a node, test a restore, or extract one file', () => import('./ledgers/restore.ts')),
    entry(
      'serve',
      'run scheduled backups, retention, copies and alarms on this machine',
      () => import('./commands/serve.ts'),
    ),
    entry(
      'nodes',
      'announce maintenance, or change a chain’s backup schedule',
      () => import('./commands/chain/nodes.ts'),
    ),
    entry('console', 'show nodes, backups, chains and members in a browser', () => import('./commands/console.ts')),
  ],
  'Set up': [
    entry(
      'init',
      'find a node by its address, and write ledgerhold.yaml, its keys and a service',
      () => import('./commands/init.ts'),
    ),
    entry('doctor', 'check the config, nodes and vault', () => import('./commands/doctor.ts')),
    entry(
      'plan',
      'preview a backup’s order and cost; for a restore, see `restore plan`',
      () => import('./commands/sets/plan.ts'),
    ),
    entry(
      'start-block',
      'set up or lift the block that keeps a node on Kubernetes down during a recovery',
      () => import('./commands/restore/start-block.ts'),
    ),
    entry('notify', 'send a test notification', () => import('./commands/notify.ts')),
    entry(
      'postgres',
      'install PostgreSQL’s programs, if this machine lacks the right version',
      () => import('./commands/postgres.ts'),
    ),
    entry(
      'demo',
      'back up, verify and restore a toy validator and a chain, in about a minute',
      () => import('./demo/command.ts'),
    ),
    entry('completion', 'print the completion script for bash, zsh or fish', () => import('./commands/completion.ts')),
  ],
  'Inspect backups': [
    entry(
      'verify',
      'read backups and check their signatures; `restore test` also loads them',
      () => import('./commands/verify.ts'),
    ),
    entry('show', 'show one backup: its files, backup order and positions', () => import('./commands/sets/show.ts')),
    entry('report', 'write a signed report for auditors', () => import('./commands/report.ts')),
  ],
  'Maintain the vault': [
    entry('prune', 'remove the backups that retention does not keep', () => import('./commands/sets/prune.ts')),
    entry('hold', 'protect a backup from retention, or release it', () => import('./commands/sets/hold.ts')),
    entry(
      'import',
      'import `pg_dump` files as a backup; for a chain, see `import-history`',
      () => import('./commands/sets/import.ts'),
    ),
    entry(
      'catch-up',
      'bring an older vault up to date from its second vault or members',
      () => import('./commands/restore/catch-up.ts'),
    ),
    entry(
      'accept-rollback',
      'end the alarm about a node that went back, or whose database was replaced',
      () => import('./commands/restore/accept-rollback.ts'),
    ),
    entry(
      'accept-no-pruning',
      'end the warning about a participant whose pruning a recovery suspended',
      () => import('./ledgers/canton/accept-no-pruning.ts'),
    ),
    entry(
      'keys',
      'rotate the key that signs backups; for a node’s keys, see `rotation`',
      () => import('./commands/keys.ts'),
    ),
  ],
  'Chains and members': [
    entry(
      'history',
      'show the ranges and gaps of a ledger’s history, or a chain’s files',
      () => import('./commands/chain/history.ts'),
    ),
    entry(
      'members',
      'as the operator: manage who receives a copy of the chain',
      () => import('./commands/members/members.ts'),
    ),
    entry(
      'member',
      'as a member: register your bucket, pause or leave, and verify your copy',
      () => import('./commands/members/member.ts'),
    ),
    entry('deliver', 'send members the chain files they are missing', () => import('./commands/members/deliver.ts')),
    entry(
      'import-history',
      'import chain files that another service has exported',
      () => import('./commands/chain/import-history.ts'),
    ),
    entry(
      'chain',
      'verify an Ethereum client’s export files, without a vault',
      () => import('./commands/chain/chain.ts'),
    ),
  ],
  'Other ledgers': [
    ...Object.values(ownCommands).flat(),
    ...Object.entries(ledgers).map(([name, { title, commands }]) =>
      entry(name, `commands for ${title}: ${commands.join(', ')}`, () => import('./commands/ledger-commands.ts')),
    ),
  ],
};

/** Released names that go on working. Help, completion and the manual leave them out. */
export const OLD_COMMANDS: readonly CommandEntry[] = [
  entry('sets', 'another name of `list`', () => import('./commands/sets/sets.ts')),
  entry('drill', 'another name of `restore test`', () => import('./commands/restore/drill.ts')),
];

export const COMMANDS: readonly CommandEntry[] = [...Object.values(COMMAND_GROUPS).flat(), ...OLD_COMMANDS];

/** A command that is not listed counts as one that changes a node or a vault. `restore` alone extracts a file. */
const HARMLESS_COMMANDS = [
  'status',
  'list',
  'sets',
  'show',
  'verify',
  'plan',
  'report',
  'history',
  'console',
  'postgres install',
  'restore',
  'restore plan',
  'restore test',
  'drill',
  'rotation status',
  'start-block manifest',
  'nodes list',
  'members list',
  'members receipts',
  'lightning records',
];

/** Whether a command only tests or reads, so that it may be part of a rehearsal. `prune` always needs the signing key. */
export const isHarmless = (name: string, { dryRun, allowActions, store }: Record<string, unknown>): boolean =>
  (dryRun === true && name !== 'prune') ||
  (HARMLESS_COMMANDS.includes(name) && allowActions !== true && store !== true);
