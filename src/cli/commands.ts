import * as ledgers from '../protocols/lists/commands.ts';
import type { CommandModule } from './command.ts';

export interface CommandEntry {
  readonly name: string;
  readonly summary: string;
  /** Called only when the command is run, so that `--help` is fast. */
  readonly load: () => Promise<CommandModule>;
}

/** Every command, in the order in which a new user needs them. */
export const COMMANDS: readonly CommandEntry[] = [
  {
    name: 'init',
    summary: 'write a commented ledgerhold.yaml and its keys, or add a deployed stack’s vault and keys to yours',
    load: () => import('./commands/init.ts'),
  },
  {
    name: 'doctor',
    summary: 'check the config, nodes and vault without changing anything',
    load: () => import('./commands/doctor.ts'),
  },
  {
    name: 'plan',
    summary: 'show what a backup would do, in which order and why',
    load: () => import('./commands/sets/plan.ts'),
  },
  { name: 'backup', summary: 'take a backup now', load: () => import('./commands/sets/backup.ts') },
  {
    name: 'import',
    summary: 'import existing `pg_dump` files as a backup',
    load: () => import('./commands/sets/import.ts'),
  },
  { name: 'sets', summary: 'list the backups in the vault', load: () => import('./commands/sets/sets.ts') },
  {
    name: 'show',
    summary: 'show one backup: its receipts, capture order, positions and artifacts',
    load: () => import('./commands/sets/show.ts'),
  },
  {
    name: 'status',
    summary: 'show whether each node can be restored now, and how much would be lost',
    load: () => import('./commands/sets/status.ts'),
  },
  {
    name: 'console',
    summary: 'show nodes, backups, chains and members in a browser',
    load: () => import('./commands/console.ts'),
  },
  {
    name: 'verify',
    summary: 'verify backups, using only the vault and a trusted public key',
    load: () => import('./commands/verify.ts'),
  },
  {
    name: 'report',
    summary: 'write a signed report for auditors: RPO, encryption, copies, restore tests, members',
    load: () => import('./commands/report.ts'),
  },
  {
    name: 'restore',
    summary: 'plan and apply the restore of a node, or extract one artifact',
    load: () => import('./commands/restore/restore.ts'),
  },
  {
    name: 'catch-up',
    summary: 'bring an older vault up to date from its second vault or members',
    load: () => import('./commands/restore/catch-up.ts'),
  },
  {
    name: 'accept-rollback',
    summary: 'end the alarm about a node whose position fell',
    load: () => import('./commands/restore/accept-rollback.ts'),
  },
  {
    name: 'drill',
    summary: 'test a restore in a temporary server and time it',
    load: () => import('./commands/restore/drill.ts'),
  },
  {
    name: 'postgres',
    summary: 'install PostgreSQL’s programs, if this machine lacks the right version',
    load: () => import('./commands/postgres.ts'),
  },
  {
    name: 'history',
    summary: 'list the backed-up files of a chain, from genesis',
    load: () => import('./commands/chain/history.ts'),
  },
  {
    name: 'import-history',
    summary: 'import chain files that another service has exported',
    load: () => import('./commands/chain/import-history.ts'),
  },
  {
    name: 'chain',
    summary: 'verify the export files of an Ethereum client, offline',
    load: () => import('./commands/chain/chain.ts'),
  },
  {
    name: 'members',
    summary: 'manage the members that receive chain files in their own bucket or folder',
    load: () => import('./commands/members/members.ts'),
  },
  {
    name: 'member',
    summary: 'as a member: register your bucket, pause or leave, and verify your copy',
    load: () => import('./commands/members/member.ts'),
  },
  {
    name: 'nodes',
    summary: 'show or change a chain’s backup schedule',
    load: () => import('./commands/chain/nodes.ts'),
  },
  {
    name: 'deliver',
    summary: 'send members the chain files they are missing',
    load: () => import('./commands/members/deliver.ts'),
  },
  {
    name: 'lightning',
    summary: 'replicate and restore the database of a Core Lightning node',
    load: () => import('./commands/lightning/lightning.ts'),
  },
  ...Object.entries(ledgers).map(([name, { title, commands }]) => ({
    name,
    summary: `commands for ${title}: ${commands.join(', ')}`,
    load: () => import('./commands/ledger-commands.ts'),
  })),
  {
    name: 'serve',
    summary: 'run scheduled backups, retention, copies and alarms on this machine',
    load: () => import('./commands/serve.ts'),
  },
  { name: 'notify', summary: 'send a test notification', load: () => import('./commands/notify.ts') },
  {
    name: 'prune',
    summary: 'remove the backups that retention does not keep',
    load: () => import('./commands/sets/prune.ts'),
  },
  {
    name: 'keys',
    summary: 'rotate the key that signs backups',
    load: () => import('./commands/keys.ts'),
  },
  {
    name: 'rotation',
    summary: 'check that a node’s new key is backed up before its old key is revoked',
    load: () => import('./commands/rotation/rotation.ts'),
  },
  {
    name: 'demo',
    summary: 'back up, verify and restore a toy validator and a chain, in about a minute',
    load: () => import('./demo/command.ts'),
  },
  {
    name: 'completion',
    summary: 'print the completion script for bash, zsh or fish',
    load: () => import('./commands/completion.ts'),
  },
];
