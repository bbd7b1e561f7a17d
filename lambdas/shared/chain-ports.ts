import type { ChainSource } from '#protocols/ethereum/nodes/chain-source.ts';
import type { LeasePorts } from '#vault/records/leases.ts';

/** Dependencies shared by all steps of a chain backup. */
export interface ChainPorts extends LeasePorts {
  /** Connects to the chain that has this node name in the config. */
  readonly openChain: (node: string) => Promise<ChainSource>;
  readonly signal?: AbortSignal;
}
