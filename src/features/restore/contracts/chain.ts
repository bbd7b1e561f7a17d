import * as z from 'zod';
import { BlockNumber, type BlockRef } from '#core/chain/chain.ts';
import type { GenesisUse } from '#core/chain/genesis-use.ts';
import type { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import { CheckedStep, type ListedStep } from '#core/restore/steps.ts';
import type { Client } from '#protocols/ethereum/clients.ts';

// What the recovery of a chain takes and returns.

/** Options for a client. Each replaces the value of the config. */
export interface ClientOverrides {
  readonly client?: Client;
  readonly binary?: string | undefined;
  readonly genesis?: string | undefined;
  /** Takes the vault's genesis even if the config's file is there. */
  readonly prefersStored?: boolean;
}

export interface ChainPlanResult {
  readonly kind: 'chain';
  readonly status: 'planned';
  readonly plan: ChainRestorePlan;
  readonly file: string;
  /** The file of the changed genesis, if the import needs one. */
  readonly genesis?: string;
  /** The time up to which the backup has every block. */
  readonly recoveryPoint: string;
  readonly now: Date;
  readonly steps: readonly ListedStep[];
  /** The command that carries out the steps. It needs the config and the genesis. */
  readonly run: string | undefined;
}

/** The newest block of the restored node, and the version string of its client. */
export interface RestoredHead extends BlockRef {
  readonly stateRoot: string;
  readonly client: string;
}

/** Which blocks needed which genesis. All fields are absent unless the client has refused a block. */
export interface GenesisOutcome {
  readonly genesisUse?: readonly GenesisUse[];
  /** Why the restored node may refuse the network's next blocks. */
  readonly genesisDoubt?: string;
  /** The reason is that the blocks suggest that the nodes run with another genesis. */
  readonly isUnconfirmed?: true;
}

/**
 * Whether private contract state was restored. `none`: nothing shows that the chain has private state. `not-checked`: it
 * may have been built by other rules than the nodes used.
 */
export type PrivateState = 'none' | 'restored' | 'left-out' | 'not-checked';

export interface RestoredChain extends GenesisOutcome {
  readonly head: RestoredHead;
  readonly privateState: PrivateState;
}

export const CheckedNode = z.strictObject({
  name: z.string(),
  /** `crashed`: the node has stored blocks that it does not show, or lacks the state of its newest one. */
  state: z.enum(['ready', 'behind', 'crashed', 'other-branch', 'unknown']),
  text: z.string(),
});
export type CheckedNode = z.infer<typeof CheckedNode>;

export const ChainCheckJson = z.strictObject({
  /** Only `fits` allows the validators to make blocks. */
  status: z.enum(['fits', 'forked', 'behind', 'not-compared']),
  /** The block that every node must have: the highest that the plan knows of, or that a node shows. */
  block: BlockNumber,
  nodes: z.array(CheckedNode),
  steps: z.array(CheckedStep),
});
export type ChainCheck = Omit<z.infer<typeof ChainCheckJson>, 'steps'>;

export interface ChainCheckRequest {
  readonly plan: ChainRestorePlan;
  /** The nodes' JSON-RPC URLs. Default: the config's nodes. */
  readonly rpc?: readonly string[] | undefined;
  /** Repeat the check while a node is behind or does not answer. */
  readonly wait?: boolean | undefined;
}
