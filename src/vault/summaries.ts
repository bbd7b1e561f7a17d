import type * as z from 'zod';
import { ignoreError } from '../core/errors.ts';
import type { Vault } from '../core/vault.ts';
import { ObjectTooLarge } from '../core/vault.ts';
import { type Document, readDocument } from './documents.ts';
import { readOrAddFinding } from './verify-log.ts';

/** Reads a document. Undefined if it is missing or unreadable: a summary only saves time, so that is no error. */
export const readIfIntact = <S extends z.ZodType>(
  vault: Vault,
  key: string,
  schema: S,
): Promise<Document<z.infer<S>> | undefined> =>
  readOrAddFinding([], key, () => readDocument(vault, key, schema)).catch(ignoreError(ObjectTooLarge));
