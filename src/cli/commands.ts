import * as ledgers from '../protocols/lists/verbs.ts';
import type { CommandModule } from './command.ts';

export interface CommandEntry {
  readonly name: string;
  readonly summary: string;
  /** Called only when the verb is named, so that `--help` is fast. */
  readonly load: () => Promise<CommandModule>;
}

/** Every verb, in the order in which a new user needs them. */
export const COMMANDS: readonly CommandEntry[] = [
  {
    name: 'init',
    summary: 'write a commented ledgerhold.yaml, or a deployed stack’s vault and keys into yours',
    load: () => import('./commands/init.ts'),
  },
  {
    name: 'doctor',
    summary: 'check everything, and change nothing',
    load: () => import('./commands/doctor.ts'),
  },
  {
    name: 'plan',
    summary: 'what a run would do, in which order and why',
    load: () => import('./commands/sets/plan.ts'),
  },
  { name: 'backup', summary: 'one run now', load: () => import('./commands/sets/backup.ts') },
  {
    name: 'import',
    summary: 'make a set of dumps that `pg_dump` has written elsewhere',
    load: () => import('./commands/sets/import.ts'),
  },
  { name: 'sets', summary: 'the sets in the vault', load: () => import('./commands/sets/sets.ts') },
  {
    name: 'show',
    summary: 'one set: receipts, order, positions, artifacts',
    load: () => import('./commands/sets/show.ts'),
  },
  {
    name: 'status',
    summary: 'one screen: age of the last set, what runs, what failed',
    load: () => import('./commands/sets/status.ts'),
  },
  {
    name: 'verify',
    summary: 'prove sets again, from the vault and a public key given from outside',
    load: () => import('./commands/verify.ts'),
  },
  {
    name: 'restore',
    summary: 'bring a node back from a set: plan, apply, or one artifact',
    load: () => import('./commands/restore/restore.ts'),
  },
  {
    name: 'drill',
    summary: 'restore in isolation, check what it means, measure how long it takes',
    load: () => import('./commands/restore/drill.ts'),
  },
  {
    name: 'postgres',
    summary: 'PostgreSQL’s programs, for a machine that has none, or not of the right version',
    load: () => import('./commands/postgres.ts'),
  },
  {
    name: 'history',
    summary: 'the files of a chain, from genesis',
    load: () => import('./commands/chain/history.ts'),
  },
  {
    name: 'import-history',
    summary: 'take over the files of a chain that another service has exported',
    load: () => import('./commands/chain/import-history.ts'),
  },
  {
    name: 'chain',
    summary: 'the files that an Ethereum client exports: verify them, offline',
    load: () => import('./commands/chain/chain.ts'),
  },
  {
    name: 'members',
    summary: 'organisations with a bucket or folder of their own: destinations, checks, who lags',
    load: () => import('./commands/members/members.ts'),
  },
  {
    name: 'nodes',
    summary: 'chains: whether and how often each is backed up; to set it, from the next slot on',
    load: () => import('./commands/chain/nodes.ts'),
  },
  {
    name: 'deliver',
    summary: 'bring every member what the history has and it has not',
    load: () => import('./commands/members/deliver.ts'),
  },
  {
    name: 'lightning',
    summary: 'Core Lightning: every change of its database on another machine before it counts',
    load: () => import('./commands/lightning/lightning.ts'),
  },
  ...Object.entries(ledgers).map(([name, { title, verbs }]) => ({
    name,
    summary: `for ${title} alone: ${verbs.join(', ')}`,
    load: () => import('./commands/ledger-commands.ts'),
  })),
  {
    name: 'serve',
    summary: 'this machine’s schedules: each run at its time, retention, second vault, alarms',
    load: () => import('./commands/serve.ts'),
  },
  {
    name: 'keys',
    summary: 'the key that signs: the next one, endorsed by the present one',
    load: () => import('./commands/keys.ts'),
  },
  {
    name: 'rotation',
    summary: 'a node’s own keys: back up the new one, and only then revoke the old one',
    load: () => import('./commands/rotation/rotation.ts'),
  },
  {
    name: 'demo',
    summary: 'a toy validator and a chain, backed up, proved and restored on this machine, in a minute',
    load: () => import('./commands/demo.ts'),
  },
];
