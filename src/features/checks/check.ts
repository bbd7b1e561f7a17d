import type { AnyNode } from '#config/nodes.ts';
import type { Config } from '#config/schema.ts';
import type { AlarmName } from '#core/alarms/alarms.ts';
import type { CheckFinding, CheckInfo } from '#core/checks/results.ts';
import { type LedgerholdError } from '#core/errors.ts';
import type { Decryption } from '#core/ports.ts';
import type { Vault } from '#core/vault.ts';
import type { EthereumNode } from '#protocols/schema/chain-node.ts';
import type { SetNode } from '#protocols/schema/node-schema.ts';
import type { LivePosition } from '#vault/checks/ports.ts';
import type { Context } from '../shared/context.ts';
import type { PreparedNode } from '../shared/nodes.ts';
import type { VaultReads } from './vault-reads.ts';

/** A check that needs the config. An error that it throws is reported as its finding. */
export interface Check {
  readonly id: string;
  readonly title: string;
  /** The alarms that only some of its findings raise. */
  readonly otherAlarms?: readonly AlarmName[];
  /** It runs once for the network, but the subjects of its findings are nodes. */
  readonly reportsOnNodes?: boolean;
  run(ctx: CheckContext): Promise<readonly CheckFinding[]>;
}

/** A check of the AWS account that needs no vault, so that it also runs before the first deployment. */
export interface AccountCheck extends Pick<Check, 'id' | 'title'> {
  run(
    ctx: Pick<CheckContext, 'config' | 'setNodes' | 'clock'> & Partial<Pick<CheckContext, 'isProbing'>>,
  ): Promise<readonly CheckFinding[]>;
}

/** A check with its place in the list. */
export interface ListedCheck extends Check, CheckInfo {
  /** Runs the check once for each such node, which then is its subject and the only node in its context. */
  readonly forEach?: (node: AnyNode) => boolean;
  /** Whether the config has anything for the check. */
  readonly appliesTo?: (config: Config) => boolean;
}

export interface CheckContext extends Context {
  readonly vault: Vault;
  readonly reads: VaultReads;
  /** The nodes to check that are backed up in sets. */
  readonly setNodes: readonly SetNode[];
  /** Those whose addresses were resolved, for a check of running nodes or a probe. The `config` check reports the others. */
  readonly nodes: readonly PreparedNode[];
  readonly chains: readonly EthereumNode[];
  /** Resolves any node's addresses. All checks share the answer, which may cost a secret or a command. */
  readonly prepareNode: (node: SetNode) => Promise<PreparedNode>;
  readonly readLivePositions: () => Promise<ReadonlyMap<string, LivePosition>>;
  readonly readPositionErrors: () => Promise<ReadonlyMap<string, LedgerholdError>>;
  /** Whether a check may also write, as when it times a commit. */
  readonly isProbing: boolean;
  /** Whether `serve` repeats the check every few minutes. */
  readonly isWatching?: boolean;
  /** Copies of the public key that are kept elsewhere, if given. */
  readonly publicKeys?: readonly string[] | undefined;
  /** Decrypts with the given identity, if any. */
  readonly decrypt?: Decryption | undefined;
}
