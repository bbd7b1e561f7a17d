import { gunzipSync } from 'node:zlib';
import { type DBSnapshot, paginateDescribeDBSnapshots, RDSClient } from '@aws-sdk/client-rds';
import { paginateListObjectsV2, S3Client } from '@aws-sdk/client-s3';
import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { getIdentitiesSecretName, getSnapshotPrefix } from '#core/aws/deployed-names.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { TRIAL_CHAIN, TRIAL_MEMBER, TRIAL_NETWORK, TRIAL_VALIDATOR } from '#lib/trial/names.ts';
import { DemoStepFailed } from './errors.ts';
import type { Target } from './target.ts';

// What a backup has left in AWS, read without Ledgerhold.

export type TrialComponents = Readonly<Record<'validator-app' | 'participant', { readonly rds?: string }>>;

/** Fails unless the app's snapshot is older than the participant's. */
export async function showSnapshots({ connection, report }: Target, components: TrialComponents): Promise<void> {
  const pages = paginateDescribeDBSnapshots({ client: new RDSClient(connection) }, { SnapshotType: 'manual' });
  const snapshots = (await Array.fromAsync(pages))
    .flatMap(({ DBSnapshots = [] }) => DBSnapshots)
    .filter(({ DBSnapshotIdentifier }) => DBSnapshotIdentifier?.startsWith(getSnapshotPrefix(TRIAL_NETWORK)))
    .toSorted((a, b) => Number(a.SnapshotCreateTime) - Number(b.SnapshotCreateTime));

  const getComponent = ({ DBInstanceIdentifier: id }: DBSnapshot): string | undefined =>
    Object.entries(components).find(([, { rds }]) => rds === id)?.[0] ?? id;
  const order = [...new Set(snapshots.map(getComponent))].join(', then ');
  if (order !== 'validator-app, then participant')
    throw new DemoStepFailed(`RDS has snapshots in the order "${order}"`);

  const evidence = snapshots.flatMap((each) => [
    `${each.SnapshotCreateTime?.toISOString()}  ${getComponent(each)}, ${each.Status}`,
    `  ${each.DBSnapshotIdentifier}`,
  ]);
  report('RDS', `snapshots in order: ${order}`, evidence);
}

/** The public parts of a validator's identities. */
interface Identities {
  readonly id?: string;
  readonly keys?: readonly { readonly name: string }[];
}

/** Fails unless the secret has the validator's identities. Shows no private key. */
export async function showIdentities({ connection, report }: Target): Promise<void> {
  const SecretId = getIdentitiesSecretName(TRIAL_NETWORK, TRIAL_VALIDATOR);
  const secret = await new SecretsManagerClient(connection).send(new GetSecretValueCommand({ SecretId }));
  const { gzip } = JSON.parse(secret.SecretString ?? '{}') as { gzip?: string };
  const text = gzip === undefined ? '{}' : gunzipSync(Buffer.from(gzip, 'base64')).toString();

  const { id = '', keys = [] } = JSON.parse(text) as Identities;
  if (!id.startsWith('PAR::toy-validator::')) throw new DemoStepFailed(`${SecretId} lacks the validator’s identities`);

  report('identities', 'in Secrets Manager', [
    `secret   ${SecretId}`,
    `version  ${secret.VersionId}`,
    `node     ${id.slice(0, 40)}…`,
    `keys     ${keys.map(({ name }) => name).join(', ')} (values not shown)`,
  ]);
}

/** `copy`: the address of the member's copy, as `s3://BUCKET/PREFIX/`. */
export async function showMemberFiles({ connection, report }: Target, copy: string): Promise<void> {
  const { host: Bucket, pathname } = new URL(copy);
  const Prefix = `${pathname.slice(1)}chain/${TRIAL_CHAIN}/`;
  const client = new S3Client({ ...connection, forcePathStyle: true });
  const pages = await Array.fromAsync(paginateListObjectsV2({ client }, { Bucket, Prefix }));

  const files = pages
    .flatMap(({ Contents = [] }) => Contents)
    .map(({ Key = '', Size = 0 }) => `${formatBytes(Size).padStart(8)}  ${shortenDigests(Key.slice(Prefix.length))}`);
  if (files.length === 0) throw new DemoStepFailed(`${copy} has no files`);

  const text = `${TRIAL_MEMBER} deployed the file, and verified its copy of all blocks`;
  report('member', text, [`s3://${Bucket}/`, `  ${Prefix}`, ...files]);
}

export const shortenDigests = (text: string): string => text.replaceAll(/([\da-f]{8})[\da-f]{24,}/g, '$1…');
