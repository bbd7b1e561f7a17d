import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import {
  DescribeSecretCommand,
  PutSecretValueCommand,
  type SecretsManagerClient,
  UpdateSecretVersionStageCommand,
} from '@aws-sdk/client-secrets-manager';
import { toCanonicalBytes } from '#core/canonical.ts';
import {
  IDENTITIES_SECRET_FORMAT,
  PLACEHOLDER,
  PromotionOvertaken,
  SecretBeingDeleted,
  SecretUnusable,
  type StoredSecret,
} from '#core/sets/identities-secret.ts';
import type { Artifact, RunIdentity } from '#core/sets/receipts.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { callSecretsManager } from '../secrets/secrets-errors.ts';

/** The size limit of a secret in Secrets Manager. */
const MAX_SECRET_BYTES = 65_536;

/**
 * The label of a version that a run stored and nobody has promoted yet. Secrets Manager removes old versions without a
 * label by itself.
 */
export const CANDIDATE = 'LEDGERHOLD_CANDIDATE';

type VaultFileRef = Pick<Artifact, 'key' | 'sha256'>;

/**
 * Stores validated identities as a candidate, and leaves AWSCURRENT as it is. `artifact`: their file in the vault.
 * Rejects with an error of `src/core/sets/identities-secret.ts`.
 */
export async function storeCandidateSecretVersion(
  client: SecretsManagerClient,
  secretId: string,
  run: RunIdentity,
  body: Uint8Array,
  artifact: VaultFileRef,
): Promise<StoredSecret> {
  const replaces = await ensureCurrentVersion(client, secretId);
  const { form, text } = await encodeSecretValue(body, artifact);
  const versionId = computeVersionId(run, artifact);
  const command = new PutSecretValueCommand({
    SecretId: secretId,
    ClientRequestToken: versionId,
    SecretString: text,
    VersionStages: [CANDIDATE],
  });
  // ResourceExistsException means that an earlier call already stored this version.
  await callSecretsManager(secretId, () => client.send(command), 'ResourceExistsException');
  return { secretId, versionId, replaces, form };
}

/** The label of the version with the key changes that the identities may lack. They are public. */
export const KEY_HISTORY = 'LEDGERHOLD_KEY_HISTORY';

/** The version's id comes from its content, so repeating it adds no version. */
export async function storeKeyHistoryVersion(
  client: SecretsManagerClient,
  secretId: string,
  history: { readonly id: string; readonly authorizedStoreSnapshot: string },
): Promise<void> {
  await ensureCurrentVersion(client, secretId);
  const text = toCanonicalJson(history);
  const command = new PutSecretValueCommand({
    SecretId: secretId,
    ClientRequestToken: hashToUuid(text),
    SecretString: text,
    VersionStages: [KEY_HISTORY],
  });
  await callSecretsManager(secretId, () => client.send(command), 'ResourceExistsException');
}

/**
 * Makes a stored version AWSCURRENT. Can be repeated. Rejects with `PromotionOvertaken` if AWSCURRENT has changed since
 * the version was stored.
 */
export async function promoteSecretVersion(
  client: SecretsManagerClient,
  { secretId, versionId, replaces }: Omit<StoredSecret, 'form'>,
): Promise<void> {
  if (await tryMoveCurrentLabel(client, secretId, replaces, versionId)) return;
  // An earlier call may have succeeded but lost its response. This move works only if the version is already current.
  if (await tryMoveCurrentLabel(client, secretId, versionId, versionId)) return;
  throw new PromotionOvertaken(secretId, versionId);
}

/** Moves the AWSCURRENT label between versions. Returns false, changing nothing, if the source version lacks it. */
async function tryMoveCurrentLabel(
  client: SecretsManagerClient,
  secretId: string,
  fromVersionId: string,
  toVersionId: string,
): Promise<boolean> {
  const command = new UpdateSecretVersionStageCommand({
    SecretId: secretId,
    VersionStage: 'AWSCURRENT',
    MoveToVersionId: toVersionId,
    RemoveFromVersionId: fromVersionId,
  });
  const moveLabel = async () => {
    await client.send(command);
    return true;
  };
  return (await callSecretsManager(secretId, moveLabel, 'InvalidParameterException')) === true;
}

/** Returns the id of the AWSCURRENT version. A newly created secret has no version, so it gets a placeholder first. */
async function ensureCurrentVersion(client: SecretsManagerClient, secretId: string): Promise<string> {
  const describe = new DescribeSecretCommand({ SecretId: secretId });
  const found = await callSecretsManager(secretId, () => client.send(describe));
  if (found?.DeletedDate !== undefined) throw new SecretBeingDeleted(secretId, 'it is scheduled for deletion');
  const versions = Object.entries(found?.VersionIdsToStages ?? {});
  if (versions.length === 0) {
    const request = { SecretId: secretId, ClientRequestToken: PLACEHOLDER_ID, SecretString: PLACEHOLDER };
    await callSecretsManager(secretId, () => client.send(new PutSecretValueCommand(request)));
    return PLACEHOLDER_ID;
  }
  const current = versions.find(([, stages]) => stages.includes('AWSCURRENT'));
  if (current === undefined) throw new SecretUnusable(secretId, 'none of its versions is AWSCURRENT');
  return current[0];
}

async function encodeSecretValue(body: Uint8Array, { key, sha256: stored }: VaultFileRef) {
  const packed = await promisify(gzip)(body);
  const inline = { format: IDENTITIES_SECRET_FORMAT, sha256: sha256(body), gzip: packed.toString('base64') };
  packed.fill(0);
  const text = toCanonicalJson(inline);
  if (Buffer.byteLength(text) <= MAX_SECRET_BYTES) return { form: 'gzip', text } as const;
  const pointer = { format: IDENTITIES_SECRET_FORMAT, vault: { key, sha256: stored } };
  return { form: 'pointer', text: toCanonicalJson(pointer) } as const;
}

const toCanonicalJson = (value: unknown): string => Buffer.from(toCanonicalBytes(value)).toString();

const PLACEHOLDER_ID = hashToUuid('placeholder');

/**
 * The version id is derived from the run rather than the content, because identities may change from A to B and back.
 * It includes the file's key, because a repeated start stores a new file, and the receipt pairs a file with its version.
 * A retry adds no version.
 */
const computeVersionId = ({ network, node, slot, fence }: RunIdentity, { key }: VaultFileRef): string =>
  hashToUuid(toCanonicalJson({ network, node, slot, fence, key }));

/** 128 bits of SHA-256 as a UUID, since the service wants 32 to 64 characters. */
function hashToUuid(text: string): string {
  return sha256(Buffer.from(text)).replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*$/, '$1-$2-$3-$4-$5');
}
