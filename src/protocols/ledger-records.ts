import type * as z from 'zod';
import type { Artifact } from '../core/sets/receipts.ts';

/**
 * What the verbs of one ledger keep in the vault beside the sets. Names are paths below the ledger's own folder, and nothing
 * is ever written a second time.
 */
export interface LedgerRecords {
  /** Rejects if `store` or `putSigned` would: a key is missing, or the vault cannot be written. For use before long work. */
  prepare(): Promise<void>;
  /** False if the name is taken; then nothing is written. If two write the same name at once, one of them gets true. */
  put(name: string, document: object): Promise<boolean>;
  /** Like `put`, and signs the document with the key that signs the sets. */
  putSigned(name: string, document: object): Promise<boolean>;
  /** Undefined if there is no such document. */
  read<S extends z.ZodType>(name: string, schema: S): Promise<z.infer<S> | undefined>;
  /** Like `read`. Rejects with `RecordUntrusted` unless a trusted key has signed the document. */
  readSigned<S extends z.ZodType>(name: string, schema: S): Promise<z.infer<S> | undefined>;
  /** Names of all objects in a folder (`a/b/`), in ascending order. Those of documents end in `.json`. */
  names(folder: string): Promise<readonly string[]>;
  /** Compresses, encrypts and stores a stream of any length, in bounded memory. If it throws, nothing is stored. */
  store(name: string, bytes: AsyncIterable<Uint8Array>, content: string): Promise<Artifact>;
  /**
   * Removes the document and the stored stream with this name (without an ending), and their copies in a second vault's folder.
   * Resolves to what may remain, for people. If it was interrupted, it may be called again.
   */
  remove(name: string): Promise<readonly string[]>;
  /** The stored bytes as they were. Encrypted ones need `--identity`. */
  open(artifact: Artifact): AsyncIterable<Uint8Array>;
}
