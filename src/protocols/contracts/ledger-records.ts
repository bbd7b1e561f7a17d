import type * as z from 'zod';
import type { Artifact } from '#core/sets/receipts.ts';

/**
 * Write-once records that a ledger's own commands store in the vault, apart from the sets. Names are paths relative to
 * the ledger's folder.
 */
export interface LedgerRecords {
  /**
   * Rejects if `store` or `putSigned` would: a key is missing, or the vault cannot be written. Call before long work.
   */
  prepare(): Promise<void>;
  /** Returns false and writes nothing if the name exists. Of two concurrent writers, exactly one gets true. */
  put(name: string, document: object): Promise<boolean>;
  /** Like `put`, and signs the document with the key that signs the sets. */
  putSigned(name: string, document: object): Promise<boolean>;
  /** Undefined if there is no such document. */
  read<S extends z.ZodType>(name: string, schema: S): Promise<z.infer<S> | undefined>;
  /** Like `read`. Rejects with `RecordUntrusted` unless a trusted key has signed the document. */
  readSigned<S extends z.ZodType>(name: string, schema: S): Promise<z.infer<S> | undefined>;
  /** Lists the names of all objects in a folder (`a/b/`), in ascending order. Document names end in `.json`. */
  listNames(folder: string): Promise<readonly string[]>;
  /** Compresses, encrypts and stores a stream of any length, in bounded memory. If it throws, nothing is stored. */
  store(name: string, bytes: AsyncIterable<Uint8Array>, content: string): Promise<Artifact>;
  /**
   * Removes the document and stored stream with this name (without extension), and their copies in a second vault's
   * folder. Resolves to messages about anything that may remain. Safe to call again after an interruption.
   */
  remove(name: string): Promise<readonly string[]>;
  /** Reads back the original bytes of a stored stream. Encrypted streams need `--identity`. */
  open(artifact: Artifact): AsyncIterable<Uint8Array>;
}
