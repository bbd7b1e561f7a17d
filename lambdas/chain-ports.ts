import type { ChainSource } from '../src/protocols/ethereum/nodes/chain-source.ts';
import type { LeasePorts } from '../src/vault/leases.ts';

/** What all steps of a chain's run need. */
export interface ChainPorts extends LeasePorts {
  /** The chain of a node, as the config names it. */
  readonly chainOf: (node: string) => Promise<ChainSource>;
  readonly signal?: AbortSignal;
}
