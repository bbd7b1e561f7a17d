import { LedgerholdError } from '#core/errors.ts';
import type { RepositoryContents } from '#core/evidence/due.ts';
import type { Result, VaultRole } from '#core/evidence/record.ts';
import type { Lane } from '#core/read-back/queue.ts';
import type { TrackedBackup } from '#core/read-back/register.ts';
import type { EvidenceWriter } from '../records/evidence.ts';
import type { ProgressLog } from './large.ts';
import type { NodeOutlook } from './load.ts';
import type { RepairedVault } from './put-back.ts';
import type { ReadUnit } from './units.ts';

/** Reads the data that a node's kept backups have in pgBackRest. */
export interface RepositoryReader {
  /** Rejects if a repository with our backups does not answer. */
  list(): Promise<RepositoryContents>;
  read(): Promise<RepositoryRead>;
}

export interface RepositoryRead {
  /** A backup that could not be read has none. */
  readonly results: readonly Result[];
  readonly failure: LedgerholdError | undefined;
}

export interface ReadBackPorts extends Omit<EvidenceWriter, 'by'>, RepairedVault {
  readonly second?: RepairedVault | undefined;
  readonly repositories?: RepositoryReader | undefined;
  readonly signal: AbortSignal;
}

export interface ReadBackRequest extends NodeOutlook {
  readonly node: string;
  readonly kind: 'sets' | 'chain';
  /** No backup or file is started once this much was read on a day, in UTC. */
  readonly bytesPerDay: number;
  /** The most that this pass can read. The next pass continues a larger backup. Default: no limit. */
  readonly bytesPerPass?: number;
  /** The most that all passes of a day can read. Default: no limit. */
  readonly capacityPerDay?: number;
}

interface FailedRead {
  readonly lane: Lane;
  readonly role: VaultRole;
  readonly backup: TrackedBackup;
  readonly error: LedgerholdError;
}

/** The state of one pass over a node. */
export interface Pass {
  readonly ports: ReadBackPorts;
  readonly request: ReadBackRequest;
  readonly node: string;
  readonly results: Result[];
  readonly repaired: string[];
  readonly errors: { readonly role: VaultRole; readonly error: LedgerholdError }[];
  /** By role and key, because backups share chunks. Undefined: the file is missing. */
  readonly digests: Map<string, string | undefined>;
  readonly tried: Set<ReadUnit>;
  /** The units that were read to a result, whole or damaged. */
  readonly finished: Set<ReadUnit>;
  readonly failed: FailedRead[];
  readonly progress: ProgressLog;
  /** The most that this pass can read. */
  readonly maxBytes: number;
  bytes: number;
  /** Whether it has stopped in the middle of a large backup. */
  isUnfinished: boolean;
}

/** Notes an error of a vault, and resolves to undefined then. */
export async function attempt<T>(pass: Pass, role: VaultRole, work: () => Promise<T>): Promise<T | undefined> {
  try {
    return await work();
  } catch (error) {
    pass.ports.signal.throwIfAborted();
    if (!(error instanceof LedgerholdError)) throw error;
    pass.errors.push({ role, error });
    return undefined;
  }
}
