import { Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { type Key, KeySpec, KeyUsage } from 'aws-cdk-lib/aws-kms';
import type { Bucket } from 'aws-cdk-lib/aws-s3';
import { Construct } from 'constructs';
import type { Retained } from '#config/schema.ts';
import type { NetworkName } from '#core/names.ts';
import { DEFAULT_LOCK, type LockPolicy } from '#core/storage/object-lock.ts';
import { getLockDays } from '#vault/layout/lock-periods.ts';
import { getEncryptionEnvironment } from '../permissions/bucket-encryption.ts';
import {
  addRolePermission,
  allowReadingWithBucketKey,
  allowWritingWithBucketKey,
  type Grant,
} from '../permissions/grants.ts';
import type { ResourceProps } from '../props.ts';
import { createOrImportRetainedKey } from './retained-key.ts';
import { avoidAccessLogAcls, createVaultBucket, importRetainedBucket, protectOwnBucket } from './vault-bucket.ts';

/** Patterns of keys in the network's vault, such as `leases/*`. */
export interface VaultPermissions {
  readonly read?: readonly string[];
  readonly writeOnce?: readonly string[];
  /** False for a step that sets no locks. The renewal locks what it writes. */
  readonly setsLocks?: boolean;
}

/** The vault's bucket and keys. They outlive the stack. */
export class Storage extends Construct {
  readonly network: NetworkName;
  readonly lock: LockPolicy;
  readonly bucket: Bucket;
  /** Encrypts the bucket's objects at rest. */
  readonly bucketKey: Key;
  /** Encrypts all that may contain a secret. The steps of a backup can encrypt with it, but not decrypt. */
  readonly envelopeKey: Key;
  /** Signs manifests: ECDSA P-256. */
  readonly signingKey: Key;
  /** The resources retained from an earlier stack of the network, which this stack reuses. */
  readonly retained: Retained | undefined;
  /** The Region to include in the names of roles and dashboards, if any. */
  readonly namedRegion: string | undefined;
  /** The path of the network's roles, if they have one. */
  readonly rolePath: string | undefined;
  #identitiesKey: Key | undefined;

  constructor(
    scope: Construct,
    id: string,
    network: NetworkName,
    lock: LockPolicy = DEFAULT_LOCK,
    retained?: Retained,
    namedRegion?: string,
    own: ResourceProps = {},
    rolePath?: string,
  ) {
    super(scope, id);
    avoidAccessLogAcls(this);
    this.network = network;
    this.lock = lock;
    this.retained = retained;
    this.namedRegion = namedRegion;
    this.rolePath = rolePath;
    const { keys } = retained ?? {};
    // The public types have been `Key` and `Bucket` since the first release, although others are only `IKey` and `IBucket`.
    this.bucketKey =
      (own.bucket?.encryptionKey as Key | undefined) ??
      createOrImportRetainedKey(this, 'BucketKey', {
        network,
        purpose: 'Vault',
        existing: keys?.vault,
        description: 'encrypts all files in the vault. IF IT IS DELETED, EVERY BACKUP IS LOST.',
      });
    this.envelopeKey =
      (own.encryptionKey as Key | undefined) ??
      createOrImportRetainedKey(this, 'EnvelopeKey', {
        network,
        purpose: 'Backups',
        existing: keys?.backups,
        description: 'encrypts dumps and identities in the vault. IF IT IS DELETED, NO SET WITH THESE CAN BE RESTORED.',
      });
    this.signingKey =
      (own.signingKey as Key | undefined) ??
      createOrImportRetainedKey(this, 'SigningKey', {
        network,
        purpose: 'Signing',
        existing: keys?.signing,
        keySpec: KeySpec.ECC_NIST_P256,
        keyUsage: KeyUsage.SIGN_VERIFY,
        description:
          'signs backups. If it is deleted, no further backup can be signed. Old ones can be proven only with a copy of its public key.',
      });
    const bucketProps = { key: this.bucketKey, prefix: `${network}/` };
    const { bucket: name, accessLogs } = retained ?? {};
    if (own.bucket !== undefined) this.bucket = protectOwnBucket(this, own.bucket, bucketProps.prefix) as Bucket;
    else if (name !== undefined)
      this.bucket = importRetainedBucket(this, { ...bucketProps, name, accessLogs }) as Bucket;
    else this.bucket = createVaultBucket(this, bucketProps);
  }

  /** Encrypts the secrets with the identities of all nodes. Created when first used. */
  get identitiesKey(): Key {
    this.#identitiesKey ??= createOrImportRetainedKey(this, 'IdentitiesKey', {
      network: this.network,
      purpose: 'Identities',
      existing: this.retained?.keys.identities,
      description:
        'encrypts the secrets with the present identities of nodes. If it is deleted, these secrets are lost; the vault has the same identities.',
    });
    return this.#identitiesKey;
  }

  /** The environment variables with which a step finds the vault. */
  get environment() {
    const { account } = Stack.of(this);
    return {
      VAULT_BUCKET: this.bucket.bucketName,
      VAULT_PREFIX: this.network,
      VAULT_ACCOUNT: account,
      ...getEncryptionEnvironment(this.bucket),
    };
  }

  /** Like `environment`, plus the Object Lock policy for new objects. */
  get lockingEnvironment() {
    return { ...this.environment, VAULT_LOCK: JSON.stringify(this.lock) };
  }

  /** Like `lockingEnvironment`, for a step that writes only a run's files, and has no byte of its environment to spare. */
  get runLockingEnvironment(): Storage['lockingEnvironment'] {
    const { mode, recordDays, artifactDays } = this.lock;
    return { ...this.environment, VAULT_LOCK: JSON.stringify({ mode, recordDays, artifactDays }) };
  }

  /** Grants a step read and write-once access. It can neither delete nor overwrite. */
  grant(role: Role, { read = [], writeOnce = [], setsLocks = true }: VaultPermissions): void {
    this.#grantListAndGet(role, read);
    this.#allowInOwnAccount(role, {
      because: `It adds ${writeOnce.join(', ')} to the vault. The bucket refuses to overwrite.`,
      actions: ['s3:PutObject', 's3:AbortMultipartUpload'],
      resources: this.#buildObjectArns(writeOnce),
    });

    const locked = setsLocks ? writeOnce.filter((pattern) => getLockDays(pattern, this.lock) !== undefined) : [];
    this.#allowInOwnAccount(role, {
      because: 'It locks new objects against deletion. It cannot remove or shorten a lock.',
      actions: ['s3:PutObjectRetention'],
      resources: this.#buildObjectArns(locked),
    });
    allowWritingWithBucketKey(role, this.bucketKey);
  }

  /** Grants a step read-only access. */
  grantRead(role: Role, read: readonly string[]): void {
    this.#grantListAndGet(role, read);
    allowReadingWithBucketKey(role, this.bucketKey);
  }

  #grantListAndGet(role: Role, read: readonly string[]): void {
    this.#allowInOwnAccount(role, {
      because: 'Without the right to list, S3 answers 403 for a missing object.',
      actions: ['s3:ListBucket'],
      resources: [this.bucket.bucketArn],
    });
    this.#allowInOwnAccount(role, {
      because: `It reads ${read.join(', ')} in the vault. Nodes, slots and numbers are known only at run time.`,
      actions: ['s3:GetObject'],
      resources: this.#buildObjectArns(read),
    });
  }

  /** `because` is the documented reason, and should say what the role signs. */
  grantSigning(role: Role, because: string): void {
    addRolePermission(role, {
      because,
      actions: ['kms:Sign', 'kms:GetPublicKey'],
      resources: [this.signingKey.keyArn],
    });
  }

  /**
   * Lets retention delete artifacts. In the versioned bucket that only hides them, until the lifecycle rule runs.
   */
  grantRemoval(role: Role): void {
    this.#allowInOwnAccount(role, {
      because: 'It removes artifacts of expired sets and interrupted runs. The bucket refuses to delete receipts.',
      actions: ['s3:DeleteObject'],
      resources: this.#buildObjectArns(['sets/*/runs/*', 'sets/*/pieces/*']),
    });
    this.#allowInOwnAccount(role, {
      because: 'It finds the uploads that interrupted writers left behind.',
      actions: ['s3:ListBucketMultipartUploads'],
      resources: [this.bucket.bucketArn],
    });
    this.#allowInOwnAccount(role, {
      because: 'It ends these uploads. Writers of all kinds leave them, also those of chains. None is an object yet.',
      actions: ['s3:AbortMultipartUpload'],
      resources: this.#buildObjectArns(['*']),
    });
  }

  grantStateRemoval(role: Role, node: string): void {
    this.#allowInOwnAccount(role, {
      because: 'It removes all but two stored states of its own chain. They are shortcuts, and no backups.',
      actions: ['s3:DeleteObject'],
      resources: this.#buildObjectArns([`states/${node}/*`]),
    });
  }

  /** Pins the owner account: if our bucket is deleted, someone else could create one with the same name. */
  #allowInOwnAccount(role: Role, grant: Omit<Grant, 'conditions'>): void {
    const conditions = { StringEquals: { 's3:ResourceAccount': Stack.of(this).account } };
    addRolePermission(role, { ...grant, conditions });
  }

  #buildObjectArns(patterns: readonly string[]): string[] {
    return patterns.map((pattern) => this.bucket.arnForObjects(`${this.network}/${pattern}`));
  }
}

/** For a role that verifies signatures, and signs nothing. */
export function allowReadingPublicKey(role: Role, { signingKey }: Storage, because: string): void {
  addRolePermission(role, { because, actions: ['kms:GetPublicKey'], resources: [signingKey.keyArn] });
}

/** The environment of a step that writes signed records. */
export const getSigningEnvironment = ({ lockingEnvironment, signingKey }: Storage) => ({
  ...lockingEnvironment,
  SIGNING_KEY: signingKey.keyArn,
});
