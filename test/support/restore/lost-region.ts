import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createRdsCopier } from '#aws/snapshots/copier.ts';
import type { Vault } from '#core/vault.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { listUncopiedSnapshots } from '#vault/copies/missing-copies.ts';
import { type PendingCopy, readPendingCopy, writeSnapshotCopyRecord } from '#vault/copies/pending-copy.ts';
import { createFakeRds, type FakeRds } from '../../fakes/snapshots/rds.ts';
import { holdStatus } from '../../fakes/snapshots/state.ts';
import { serve } from '../loopback.ts';
import { startRdsNetwork } from './rds-network.ts';

export const SECOND_LOCATION = { account: '222222222222', region: 'eu-west-1' };

/** A network in RDS with a second vault in another account and Region. */
export async function startNetworkWithSecondVault() {
  const network = await startRdsNetwork();
  const { folder, rds, clock } = network;
  const there = createFakeRds({ now: () => new Date(clock.now), ...SECOND_LOCATION });
  there.state.elsewhere.push(rds.state);
  there.state.subnetGroups.add('private-west');
  const server = await there.serve();
  const otherServices = await serve((_, response) => void response.writeHead(403).end());
  const vault = createFolderVault(join(folder, 'vault'));
  const second = createFolderVault(join(folder, 'second'));
  return {
    network,
    there,
    copySnapshots: () => copySnapshotsBetweenFakes({ here: rds, there, vault, second }),
    copyFiles: () => copyMissingVaultObjects(vault, second),
    /** The first Region does not answer any more, and the config names the second one. `more`: lines to add. */
    lose: async (more = ''): Promise<void> => {
      process.env['AWS_ENDPOINT_URL_RDS'] = server.origin;
      process.env['AWS_ENDPOINT_URL'] = otherServices.origin;
      const file = join(folder, 'ledgerhold.yaml');
      const text = (await readFile(file, 'utf8')).replace('./vault', './second');
      const place = `aws: { account: '${SECOND_LOCATION.account}', region: ${SECOND_LOCATION.region} }\n`;
      await writeFile(join(folder, 'there.yaml'), `${place}${more}${text}`);
    },
    [Symbol.asyncDispose]: async (): Promise<void> => {
      await otherServices[Symbol.asyncDispose]();
      await server[Symbol.asyncDispose]();
      await network[Symbol.asyncDispose]();
    },
  };
}

/** Does the work of the deployed copy workflow. `here` first gets each snapshot that the vault names. */
export async function copySnapshotsBetweenFakes({
  here,
  there,
  key = `arn:aws:kms:${there.state.region}:${there.state.account}:alias/ledgerhold-acme_Second`,
  ...vaults
}: Record<'here' | 'there', FakeRds> &
  Record<'vault' | 'second', Vault> & { key?: string | undefined }): Promise<void> {
  const { account } = there.state;
  const shareWith = account === here.state.account ? undefined : account;
  const copier = createRdsCopier({ here: here.client(), there: there.client(), key, shareWith });
  for (const lacking of await listUncopiedSnapshots(vaults.vault, vaults.second, 100)) {
    const wanted = await readPendingCopy(lacking, vaults);
    if (typeof wanted === 'string') throw new Error('a lacking copy is wanted');
    if (!here.state.snapshots.has(wanted.reference.id)) await takeSnapshot(here, wanted.reference);
    await copier.share(wanted.order);
    there.state.course = () => holdStatus('available', 100);
    await copier.begin(wanted.order, there.state.now(), {});
    const copy = await copier.copy(wanted.order);
    if (copy === undefined) throw new Error('RDS has made the copy');
    await writeSnapshotCopyRecord(wanted, copy, vaults.second);
  }
}

async function takeSnapshot(rds: FakeRds, { id, kind, source, tags }: PendingCopy['reference']): Promise<void> {
  rds.state.course = () => holdStatus('available', 100);
  const Tags = Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
  await (kind === 'cluster'
    ? rds.call('CreateDBClusterSnapshot', { DBClusterSnapshotIdentifier: id, DBClusterIdentifier: source, Tags })
    : rds.call('CreateDBSnapshot', { DBSnapshotIdentifier: id, DBInstanceIdentifier: source, Tags }));
}
