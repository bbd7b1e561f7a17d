import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';

/** The network's nodes, each with a database of its name. `bank` and `shop` are participants. */
export const DATABASES = ['sequencer', 'mediator', 'bank', 'shop'] as const;

/** The DAR that the stories upload. The real driver makes it from Canton's ping package. */
export const DAR = 'canton-builtin-admin-workflow-pong';

/** A Canton network, and the console of `bank`. Keys are encryption keys, named by their fingerprints. */
export interface Driver {
  /** Fills the empty databases, and resolves when both participants are connected. */
  found(): Promise<void>;
  /** A transaction of both participants. Rejects if `bank` cannot take part. */
  ping(): Promise<void>;
  killBank(): Promise<void>;
  startBank(options: { readonly connects: boolean }): Promise<void>;
  connectBank(): Promise<void>;
  generateKey(): Promise<string>;
  addKey(key: string): Promise<void>;
  removeKey(key: string): Promise<void>;
  /** The keys of `bank` that the synchronizer knows. */
  listAnnouncedKeys(): Promise<string[]>;
  uploadDar(options: { readonly vets: boolean }): Promise<void>;
  /** `shop` creates a contract of the DAR, which `bank` observes. */
  useDar(): Promise<void>;
  /** The options of a restore test that starts `bank`, alone or with its synchronizer. The network must be stopped. */
  prepareRestoreTest(options: { readonly hasSynchronizer: boolean }): Promise<{ start: string; healthy: string }>;
  stop(): Promise<void>;
}

export type OpenDriver = (server: ThrowawayPostgres, folder: string) => Promise<Driver>;
