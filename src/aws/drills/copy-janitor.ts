import type { RDSClient, Tag } from '@aws-sdk/client-rds';
import { DeleteSecretCommand, type SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { COPY_TAG, type CopyJanitor } from '#core/restore/database-copy.ts';
import { isInFuture } from '#core/time/future.ts';
import { callSecretsManager } from '../secrets/secrets-errors.ts';
import { toTagRecord } from '../snapshots/describe.ts';
import { callRds } from '../snapshots/errors.ts';
import { deleteUnlessBusy, listTemporaryDatabases } from './janitor.ts';

/** Deletes what `restore copy` has created. A database's name, tag and time of creation must all match. */
export const createCopyJanitor = (rds: RDSClient, secrets: SecretsManagerClient): CopyJanitor => ({
  remove: async (name, recordedAt) => {
    const hasTag = (tags: readonly Tag[]) => toTagRecord(tags)[COPY_TAG] === name;
    const databases = await callRds(name, () => listTemporaryDatabases(rds, `${name}-`, hasTag));

    const remaining: string[] = [];
    for (const database of databases) {
      // A name and a tag can be given to any database.
      const isOlderThanCopy = database.createdAt !== undefined && isInFuture(recordedAt, database.createdAt);
      if (isOlderThanCopy || !(await deleteUnlessBusy(database))) remaining.push(database.id);
    }
    if (remaining.length > 0) return remaining;

    const command = new DeleteSecretCommand({ SecretId: name, ForceDeleteWithoutRecovery: true });
    await callSecretsManager(name, () => secrets.send(command), 'ResourceNotFoundException');
    return [];
  },
});
