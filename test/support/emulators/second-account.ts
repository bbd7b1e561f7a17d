import { KMSClient } from '@aws-sdk/client-kms';
import {
  CopyDBSnapshotCommand,
  DeleteDBInstanceCommand,
  DeleteDBSnapshotCommand,
  DescribeDBInstancesCommand,
  DescribeDBSnapshotsCommand,
  ModifyDBSnapshotAttributeCommand,
  RDSClient,
} from '@aws-sdk/client-rds';
import { tryResolveKeyAliasToArn } from '#aws/kms/key-states.ts';
import { fetchSnapshotFacts, toRdsTags } from '#aws/snapshots/describe.ts';
import { getSecondVaultKeyAlias } from '#core/aws/deployed-names.ts';
import { buildCopyTags } from '#core/copies/copies.ts';
import type { Vault } from '#core/vault.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { listUncopiedSnapshots } from '#vault/copies/missing-copies.ts';
import { readPendingCopy, writeSnapshotCopyRecord } from '#vault/copies/pending-copy.ts';
import { pollUntilDefined } from '../processes.ts';
import type { Site } from './site.ts';

/** Stands for the copy workflow, because the emulator cannot write across accounts. Each copy gets its name, tags and key. */
export async function fillSecondVault(
  first: Pick<Site, 'connection'>,
  { connection }: Site,
  vaults: Record<'vault' | 'second', Vault>,
): Promise<void> {
  await copyMissingVaultObjects(vaults.vault, vaults.second);
  const rds = new RDSClient(connection);
  const KmsKeyId = await tryResolveKeyAliasToArn(new KMSClient(connection), getSecondVaultKeyAlias('acme'));
  for (const lacking of await listUncopiedSnapshots(vaults.vault, vaults.second, 100)) {
    const wanted = await readPendingCopy(lacking, vaults);
    if (typeof wanted === 'string') continue;
    const { order } = wanted;
    const sharing = { AttributeName: 'restore', ValuesToAdd: [connection.credentials.accessKeyId] };
    await new RDSClient(first.connection).send(
      new ModifyDBSnapshotAttributeCommand({ DBSnapshotIdentifier: order.source.id, ...sharing }),
    );

    const names = { SourceDBSnapshotIdentifier: order.source.arn, TargetDBSnapshotIdentifier: order.id };
    const Tags = toRdsTags(buildCopyTags(order, new Date(), {}));
    await rds.send(new CopyDBSnapshotCommand({ ...names, KmsKeyId, Tags }));
    const findCopy = async () => {
      const found = await fetchSnapshotFacts(rds, 'instance', order.id);
      return found?.status === 'available' ? found : undefined;
    };
    const copy = await pollUntilDefined(findCopy, order.id);
    await writeSnapshotCopyRecord(wanted, copy, vaults.second);
  }
}

export async function deleteDatabasesAndSnapshots({ connection }: Pick<Site, 'connection'>): Promise<void> {
  const rds = new RDSClient(connection);
  for (const { DBInstanceIdentifier } of (await rds.send(new DescribeDBInstancesCommand())).DBInstances ?? [])
    await rds.send(new DeleteDBInstanceCommand({ DBInstanceIdentifier, SkipFinalSnapshot: true }));
  for (const { DBSnapshotIdentifier } of (await rds.send(new DescribeDBSnapshotsCommand())).DBSnapshots ?? [])
    await rds.send(new DeleteDBSnapshotCommand({ DBSnapshotIdentifier }));
}
