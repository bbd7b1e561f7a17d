import { RemovalPolicy, SecretValue } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import type { Key } from 'aws-cdk-lib/aws-kms';
import { Secret } from 'aws-cdk-lib/aws-secretsmanager';
import { Construct } from 'constructs';
import type { CaptureSources } from '#core/aws/capture-sources.ts';
import { getIdentitiesSecretName } from '#core/aws/deployed-names.ts';
import { getComponentSecretName, PLACEHOLDER } from '#core/sets/identities-secret.ts';
import { acknowledge } from '../permissions/acknowledge.ts';
import { addRolePermission, buildViaServiceCondition } from '../permissions/grants.ts';
import { requireRetention } from '../storage/require-retention.ts';
import type { Storage } from '../storage/storage.ts';

/** Describes a Secrets Manager secret that holds a copy of one component's captured identities or keys. */
interface SecretSpec {
  /** The construct id. Changing it would replace the secret. */
  readonly id: string;
  readonly secretName: string;
  readonly what: string;
}

/** Lists the secrets that a node needs: one for its identities, and one per component that its ledger's code fetches. */
function listSecretSpecs(network: string, node: string, components: CaptureSources[string]): readonly SecretSpec[] {
  const sources = Object.entries(components);
  const identities = sources.some(([, source]) => 'identities' in source)
    ? [{ id: node, secretName: getIdentitiesSecretName(network, node), what: `Identities of ${node}` }]
    : [];
  const fetched = sources.filter(([, source]) => 'fetched' in source).map(([component]) => component);
  return [
    ...identities,
    ...fetched.map((component) => ({
      id: `${node}_${component}`,
      secretName: getComponentSecretName(network, node, component),
      what: `The ${component} of ${node}`,
    })),
  ];
}

/** Secrets Manager adds a hyphen and six characters to the name. */
const findRetainedSecretArn = (arns: readonly string[], name: string): string | undefined =>
  arns.find((arn) => arn.replace(/^.*:secret:/, '').slice(0, -7) === name);

/**
 * One secret for each node whose identities or keys are captured here. The secret is the working copy; the vault has
 * the history. The secrets need their own KMS key: writing one requires decrypt permission through Secrets Manager, and
 * backup steps must not be able to decrypt with the envelope key. The secrets and the key outlive the stack.
 */
export class IdentitiesSecrets extends Construct {
  /** Undefined if no node needs a secret. */
  readonly key: Key | undefined;
  readonly arns: readonly string[];

  constructor(scope: Construct, id: string, storage: Storage, captures: CaptureSources) {
    super(scope, id);
    const specs = Object.entries(captures).flatMap(([node, components]) =>
      listSecretSpecs(storage.network, node, components),
    );
    this.key = specs.length === 0 ? undefined : storage.identitiesKey;
    const retainedArns = storage.retained?.secrets ?? [];
    this.arns = specs.map(
      (each) => findRetainedSecretArn(retainedArns, each.secretName) ?? this.#createSecret(each).secretArn,
    );
  }

  /**
   * Allows storing candidate versions but not reading them. PutSecretValue needs kms:Decrypt, which is allowed only
   * through Secrets Manager.
   */
  grantStore(role: Role): void {
    if (this.key === undefined) return;
    addRolePermission(role, {
      because: 'It looks which version is current, and stores the captured identities or keys as a candidate.',
      actions: ['secretsmanager:PutSecretValue', 'secretsmanager:DescribeSecret'],
      resources: this.arns,
    });
    addRolePermission(role, {
      because: 'Secrets Manager encrypts the secrets that it stores. Without GetSecretValue it cannot read them.',
      actions: ['kms:GenerateDataKey', 'kms:Decrypt'],
      resources: [this.key.keyArn],
      conditions: {
        ...buildViaServiceCondition(this, 'secretsmanager'),
        StringEquals: { 'kms:EncryptionContext:SecretARN': this.arns },
      },
    });
  }

  grantPromote(role: Role): void {
    addRolePermission(role, {
      because: 'It makes the version current that the receipt of a sealed set names. It cannot read any version.',
      actions: ['secretsmanager:UpdateSecretVersionStage'],
      resources: this.arns,
    });
  }

  #createSecret({ id, secretName, what }: SecretSpec): Secret {
    const secret = new Secret(this, id, {
      secretName,
      description: `${what}: the newest that a sealed set holds are AWSCURRENT`,
      ...(this.key && { encryptionKey: this.key }),
      // The initial value is a non-secret placeholder. Do not change it: a deployment would then make it current.
      secretStringValue: SecretValue.unsafePlainText(PLACEHOLDER),
      removalPolicy: RemovalPolicy.RETAIN_ON_UPDATE_OR_DELETE,
    });
    requireRetention(secret);
    const reason = 'Each run stores a version. Its keys are rotated on the ledger, not by Secrets Manager.';
    acknowledge(secret, 'AwsSolutions-SMG4', reason);
    return secret;
  }
}
