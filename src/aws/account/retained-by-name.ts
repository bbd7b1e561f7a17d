import { type KMSClient, ListResourceTagsCommand, paginateListKeys } from '@aws-sdk/client-kms';
import { ListBucketsCommand } from '@aws-sdk/client-s3';
import { getSecondVaultKeyAlias } from '#core/aws/deployed-names.ts';
import { dropFailure, getErrorMessage } from '#core/errors.ts';
import { createStsClient } from '../clients/assumed-role.ts';
import { describeKey, tryResolveKeyAliasToArn } from '../kms/key-states.ts';
import { callKms, KmsKeyUnusable } from '../kms/kms-errors.ts';
import { createS3ClientAndVaultOptions } from '../open.ts';
import { createS3BucketContext } from '../s3/bucket.ts';
import { createS3Client } from '../s3/client.ts';
import {
  createKmsSecretsSfnClients,
  fetchBucketSettings,
  findRetainedSecrets,
  isVaultStackDeployed,
  RetainedUnusable,
} from './retained.ts';

/**
 * Finds what a network's destroyed stacks have left, without a config. What a stack still owns is left out, except for
 * secrets. Read-only. Rejects like `findRetainedResources`.
 */
export async function findRetainedByName(network: string, givenRegion?: string) {
  const region = await createStsClient(givenRegion)
    .config.region()
    .catch((cause: unknown) => {
      throw new RetainedUnusable('the Region is not known', 'Set AWS_REGION to that of the stack.', { cause });
    });
  const clients = createKmsSecretsSfnClients(region);
  const found = await findRetainedSecrets(clients, network);
  const all = await listKeysByPurpose(clients.kms, network);
  const getKey = (purpose: string) => {
    const arns = all.get(purpose) ?? [];
    if (arns.length < 2) return arns[0];
    const remedy = 'Write `retained` by hand, with the keys that were created together with the vault that you want.';
    throw new RetainedUnusable(`several deployments have left a key for ${purpose}: ${arns.join(', ')}`, remedy);
  };
  const isDeployed = await isVaultStackDeployed(clients, network);
  const [vault, backups, signing] = isDeployed ? [] : ['Vault', 'Backups', 'Signing'].map(getKey);
  const aliases = [undefined, region].map((named) => getSecondVaultKeyAlias(network, named));
  const owned = await Promise.all(aliases.map((alias) => tryResolveKeyAliasToArn(clients.kms, alias)));
  const key = owned.some(Boolean) ? undefined : getKey('Second');
  return {
    ...(vault !== undefined && (await findBucket(region, vault))),
    keys: { vault, backups, signing, ...found.keys },
    secrets: found.secrets,
    ...(key !== undefined && { second: { key, accessLogs: (await findBucket(region, key)).accessLogs } }),
  };
}

/** Goes by the description, because keys of earlier releases lack the tag `network`. A failed deployment's are being deleted. */
async function listKeysByPurpose(client: KMSClient, network: string): Promise<ReadonlyMap<string, string[]>> {
  const found = new Map<string, string[]>();
  const pages = await callKms(`of ${network}`, () => Array.fromAsync(paginateListKeys({ client }, {})));
  for (const { KeyArn: KeyId = '' } of pages.flatMap(({ Keys = [] }) => Keys)) {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the policy of somebody else's key may refuse this
    const key = await describeKey(client, KeyId).catch(dropFailure(KmsKeyUnusable));
    const { Description = '', KeyState } = key ?? {};
    if (KeyState === 'PendingDeletion' || !Description.startsWith(`Ledgerhold, network ${network}: `)) continue;
    const { Tags = [] } = await callKms(KeyId, () => client.send(new ListResourceTagsCommand({ KeyId })));
    const purpose = Tags.find(({ TagKey }) => TagKey === 'purpose')?.TagValue ?? '';
    found.set(purpose, [...(found.get(purpose) ?? []), KeyId]);
  }
  return found;
}

async function findBucket(region: string, key: string): Promise<{ bucket: string; accessLogs: string | undefined }> {
  let why = '';
  const note = (error: unknown): undefined => void (why = ` (${getErrorMessage(error)})`);
  const listed = await createS3Client({ region })
    .send(new ListBucketsCommand({ BucketRegion: region }))
    .catch(note);
  for (const { Name: bucket = '' } of listed?.Buckets ?? []) {
    const context = createS3BucketContext(createS3ClientAndVaultOptions({ bucket, region }));
    const settings = await fetchBucketSettings(context).catch(note);
    if (settings?.key === key) return { bucket, accessLogs: settings.accessLogs };
  }
  const remedy = 'Run this with the policy ReadOnlyAccess. If the bucket was deleted, write `retained` by hand.';
  throw new RetainedUnusable(`no bucket was found that ${key} encrypts${why}`, remedy);
}
