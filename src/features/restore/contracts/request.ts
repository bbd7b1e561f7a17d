import type { AcceptableHazard } from '#core/restore/objections.ts';
import type { VaultContext } from '../../shared/context.ts';
import { refuseOptions } from '../../shared/usage-error.ts';
import type { RdsOptions } from '../kinds/rds/choices.ts';
import type { ClientOverrides } from './chain.ts';
import type { PointOptions } from './logs.ts';

/** What to restore. Without any field: the newest usable set of the only node. */
export interface RestorePlanRequest extends ClientOverrides, PointOptions, RdsOptions {
  readonly node?: string;
  /** `node/number`, a number, a slot, or `latest`. */
  readonly set?: string;
  /** The latest time of the set. Without a zone, it is in the config's time zone. */
  readonly to?: string;
  /** The one component to restore. */
  readonly only?: string;
  /** Lost nodes, or databases as `node/component`. Plans the whole network. */
  readonly lost?: readonly string[];
  /** The databases with their own records that the name of their node does not stand for. Default: `addKeptParts`. */
  readonly kept?: readonly string[];
  /** With `lost`: plan the others even if no set fits for some components. */
  readonly withRepairs?: boolean;
  readonly accept?: readonly AcceptableHazard[];
  /** Verify every byte of the set first. */
  readonly full?: boolean;
  /** With `lost`: leave the check of the bytes to the restore. */
  readonly readsOnce?: boolean;
  /** With `at`: the parts that come from a backup if that is newer than their point in time. */
  readonly newerBackups?: readonly string[];
  /** The vault that the user has named. The context opens it. */
  readonly vault?: string;
  /** That vault is a copy of the config's, so the config's transaction logs continue its backups. */
  readonly isOwnVault?: boolean;
  /** The age identity file, or `kms`. */
  readonly identity?: string;
  /** The new file for the plan, or the new folder for a network's plans. */
  readonly out?: string;
  /** Also write a runbook next to a node's plan. */
  readonly runbook?: boolean;
  /** For a chain: the data directory in the printed commands. */
  readonly datadir?: string;
  /** For a chain: URLs of surviving nodes that are not in the config. */
  readonly survivor?: readonly string[];
  /** For a chain: other copies of its history. */
  readonly compare?: readonly string[];
}

/** The nodes that a request names. Undefined if it leaves the node to the default. */
export function listRequestedNodes({ lost, node, set }: NodeChoice): string[] | undefined {
  const one = node ?? (set?.includes('/') === true ? set : undefined);
  return (lost ?? (one === undefined ? undefined : [one]))?.map((name) => name.replace(/\/.*/, ''));
}

export type NodeChoice = { readonly [Key in 'lost' | 'node' | 'set']?: RestorePlanRequest[Key] | undefined };

/**
 * The fields that a kind of plan cannot honour. The kind depends on the config and the vault, so the caller cannot
 * check this.
 */
const UNSUPPORTED = {
  network: ['set', 'only', 'node', 'client', 'datadir', 'genesis', 'binary'],
  servers: ['set', 'to', 'only', 'vault', 'client', 'datadir'],
  'point-in-time': ['set', 'to', 'vault'],
};

/** Throws `UsageError` if the request has a field that this kind of plan would ignore. */
export function assertSupportedRequest(
  { access }: VaultContext,
  request: RestorePlanRequest,
  kind: keyof typeof UNSUPPORTED,
): void {
  const unsupported = UNSUPPORTED[kind].filter((key) => key !== 'vault' || request.isOwnVault !== true);
  const fields = Object.entries({ ...request, ...access }).filter(([key]) => unsupported.includes(key));
  const other =
    kind === 'network' ? '--lost, which chooses the backups of all nodes' : '--at, which restores by transaction logs';
  refuseOptions(Object.fromEntries(fields), `cannot be used with ${other}`, 'Leave one of them out.');
}
