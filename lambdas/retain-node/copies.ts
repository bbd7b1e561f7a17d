import { catchLedgerholdError } from '../../src/core/errors.ts';
import {
  CopyNotRemoved,
  hasCopyExpired,
  isCopyOverdue,
  REMOVED_BY_STACK,
} from '../../src/core/restore/database-copy.ts';
import {
  type CopyRemovalPorts,
  type ListedCopy,
  listDatabaseCopies,
  readDatabaseCopy,
  removeDatabaseCopy,
} from '../../src/vault/records/database-copies.ts';

/** Deletes a node's expired database copies. If one fails, it rejects after it has tried the others. */
export async function removeExpiredCopies(node: string, ports: CopyRemovalPorts): Promise<void> {
  const open = (await listDatabaseCopies(ports.vault, node)).filter(({ isRemoved }) => !isRemoved);

  const failures: Error[] = [];
  for (const listed of open) {
    const failure = await catchLedgerholdError(removeIfExpired(listed, ports));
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
