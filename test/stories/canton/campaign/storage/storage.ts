import { NodeName } from '#core/names.ts';
import type { CliResult } from '#test/support/cli/cli.ts';
import type { DatabaseHost, HostedServer } from '#test/support/postgres/database-host.ts';
import type { Operator } from '#test/support/restore/recover.ts';
import type { SeededRandom } from '#test/support/seeded-random.ts';
import type { ManualSteps } from '../by-hand.ts';
import type { Role } from '../canton-config.ts';
import type { Network } from '../network.ts';

export const NODE = NodeName.parse('site');

/** The moments of a round, in order. A marker is created just before each. */
export const MOMENTS = ['backup', 'time', 'loss'] as const;
export type Moment = (typeof MOMENTS)[number];

/** The states that a round can return to. */
export interface Target {
  /** `<node>/<seq>`. */
  readonly set: string;
  /** A whole second after the backup. */
  readonly time: string;
}

/** What a person has during a recovery. */
export interface Workplace {
  readonly folder: string;
  /** Runs a command that must succeed, and returns its stdout. */
  run(args: readonly string[]): Promise<string>;
  tryRun(args: readonly string[]): Promise<CliResult>;
  /** Runs `restore run` to its end. `operator`: the steps of the storage. */
  recover(args: readonly string[], operator?: Operator): Promise<void>;
  /** Follows the steps of `restore plan` in a shell with the storage's environment. */
  followPlan(args: readonly string[], ofStorage: ManualSteps): Promise<void>;
  /** Starts and connects the nodes, as the last step of a recovery by hand. */
  startNodes(): Promise<void>;
  /** Adds a fact to the round's report. */
  note(fact: string): void;
}

/** What a round does to the databases, and to which moment they return. */
export interface Loss {
  /** The last moment whose marker a recovery brings back, if the synchronizer goes back. */
  readonly restores: Moment;
  /** Called under load, after the last marker. */
  prepareLoss?(): Promise<void>;
  /** Called when the nodes are dead. */
  lose(): Promise<void>;
}

/** A kind of backup, for some of a network's databases on this machine. */
export interface Storage extends Loss {
  /** Ledgerhold's environment. Default: the host's. */
  readonly env?: NodeJS.ProcessEnv;
  /** The database's part of Ledgerhold's config, as it is now. */
  toComponent(role: Role): object;
  recover(target: Target, workplace: Workplace): Promise<void>;
}

export interface StorageSetting {
  readonly host: DatabaseHost;
  readonly network: Network<HostedServer>;
  /** Those of Ledgerhold's node. */
  readonly roles: readonly Role[];
  readonly random: SeededRandom;
}

export type CreateStorage = (setting: StorageSetting) => Promise<Storage>;

export const listServers = ({ network, roles }: StorageSetting): HostedServer[] => [
  ...new Set(roles.map((role) => network.getServer(role))),
];
