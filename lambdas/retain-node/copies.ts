import { catchLedgerholdError } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import {
  CopyNotRemoved,
  hasCopyExpired,
  isCopyOverdue,
  mayHaveLateParts,
  REMOVED_BY_STACK,
} from '#core/restore/database-copy.ts';
import {
  type CopyRemovalPorts,
  deleteCopyParts,
  type ListedCopy,
  listDatabaseCopies,
  readDatabaseCopy,
  removeDatabaseCopy,
} from '#vault/records/database-copies.ts';

/**
 * Deletes a node's expired database copies, and what was created of a copy after its removal. If one fails, it rejects
 * after it has tried the others.
 */
export async function removeExpiredCopies(node: string, ports: CopyRemovalPorts): Promise<void> {
  const failures: Error[] = [];
  for (const listed of await listDatabaseCopies(ports.vault, node)) {
    const { removedAt } = listed;
    const work = removedAt === undefined ? removeIfExpired(listed, ports) : deleteLateParts(listed, removedAt, ports);
    const failure = await catchLedgerholdError(work);
    if (failure !== undefined) failures.push(failure);
  }
  if (failures[0] !== undefined) throw failures[0];
}

async function removeIfExpired(listed: ListedCopy, ports: CopyRemovalPorts): Promise<void> {
  const { value: copy } = await readDatabaseCopy(ports.vault, listed);
  const now = ports.clock.now();
  if (!hasCopyExpired(copy, now)) return;

  const remaining = await removeDatabaseCopy(ports, copy, REMOVED_BY_STACK);
  if (remaining.length > 0 && isCopyOverdue(copy, now))
    throw new CopyNotRemoved(copy.name, `it expired at ${copy.until}, and RDS still has ${remaining.join(', ')}`);
}

async function deleteLateParts(copy: ListedCopy, removedAt: Date, ports: CopyRemovalPorts): Promise<void> {
  const now = ports.clock.now();
  if (!mayHaveLateParts(removedAt, now)) return;

  const remaining = await deleteCopyParts(ports, copy);
  const until = toInstant(removedAt);
  if (remaining.length > 0 && isCopyOverdue({ until }, now))
    throw new CopyNotRemoved(copy.name, `it was removed at ${until}, but RDS has ${remaining.join(', ')}`);
}
