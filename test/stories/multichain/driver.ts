import { join } from 'node:path';
import type { CliOptions, CliResult } from '../../support/cli/cli.ts';

export const CHAIN = 'my-chain';

/** Where one node runs. */
export interface Machine {
  readonly home: string;
  readonly rpcPort: number;
  readonly peerPort: number;
}

export const locateFolder = ({ home }: Machine): string => join(home, '.multichain', CHAIN);

export type CommandResult = Omit<CliResult, 'exit'> & { readonly exit: number };

/** MultiChain's programs, for one chain. The nodes that run are connected to each other. */
export interface Driver {
  /** `multichain-util create`. */
  create(machine: Machine, miningDiversity: number): Promise<void>;
  /** `multichaind ARGS`. Resolves to what it printed, when the node answers or has ended. */
  start(machine: Machine, args: readonly string[]): Promise<string>;
  /** `multichain-cli ARGS`. Rejects if it fails. */
  cli(machine: Machine, args: readonly string[]): Promise<string>;
  /** Resolves when the node has ended. `SIGKILL`: as a power cut. */
  stop(machine: Machine, signal: 'SIGTERM' | 'SIGKILL'): Promise<void>;
  /** `ledgerhold ARGS`. */
  ledgerhold(args: readonly string[], options: Pick<CliOptions, 'cwd' | 'env'>): Promise<CommandResult>;
  /** Waits for a large fraction of one block time. */
  pass(): Promise<void>;
  /** In place of `sleep`, for pauses that only real programs need. */
  sleep(seconds: number): Promise<void>;
}

export type OpenDriver = () => Driver;
