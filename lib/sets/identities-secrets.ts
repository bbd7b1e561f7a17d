import { RemovalPolicy, SecretValue, Stack, Validations } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import type { Key } from 'aws-cdk-lib/aws-kms';
import { Secret } from 'aws-cdk-lib/aws-secretsmanager';
import { Construct } from 'constructs';
import { identitiesSecretName } from '../../src/core/deployed-names.ts';
import { viaService } from '../../src/core/partitions.ts';
import { componentSecretName, PLACEHOLDER } from '../../src/core/sets/identities-secret.ts';
import type { CaptureSources } from '../../src/core/snapshots/capture-sources.ts';
import { allow } from '../grants.ts';
import type { Storage } from '../storage.ts';

/** A secret with a copy of one component. */
interface Kept {
  /** In the stack. Changing it would replace the secret. */
  readonly id: string;
  readonly secretName: string;
  readonly what: string;
}

/** The copies of a node's identities, and of what its ledger's own code captures. */
function keptOf(network: string, node: string, components: CaptureSources[string]): readonly Kept[] {
  const sources = Object.entries(components);
  const identities = sources.some(([, source]) => 'identities' in source)
    ? [{ id: node, secretName: identitiesSecretName(network, node), what: `Identities of ${node}` }]
    : [];
  const fetched = sources.filter(([, source]) => 'fetched' in source).map(([component]) => component);
  return [
    ...identities,
    ...fetched.map((component) => ({
      id: `${node}_${component}`,
      secretName: componentSecretName(network, node, component),
      what: `The ${component} of ${node}`,
    })),
  ];
}

/** Secrets Manager adds a hyphen and six characters to the name. */
const leftBy = (arns: readonly string[], name: string): string | undefined =>
  arns.find((arn) => arn.replace(/^.*:secret:/, '').slice(0, -7) === name);

/**
 * One secret for each node whose identities or keys are captured here: the working copy, while the vault has the
 * history. They need their own key, because who writes a secret must be able to decrypt it through Secrets Manager, and
 * the steps of a backup must not be able to decrypt with the envelope key. The secrets and the key outlive the stack.
 */
export class IdentitiesSecrets extends Construct {
  /** Undefined if nothing is kept here. */
  readonly key: Key | undefined;
  readonly arns: readonly string[];

  constructor(scope: Construct, id: string, storage: Storage, captures: CaptureSources) {
    super(scope, id);
    const kept = Object.entries(captures).flatMap(([node, components]) => keptOf(storage.network, node, components));
    this.key = kept.length === 0 ? undefined : storage.identitiesKey;
    const left = storage.retained?.secrets ?? [];
    this.arns = kept.map((each) => leftBy(left, each.secretName) ?? this.#secretOf(each).secretArn);
  }

  /**
   * The right to store candidates but not to read them. PutSecretValue needs Decrypt, which is allowed only through
   * Secrets Manager.
   */
  grantStore(role: Role): void {
    if (this.key === undefined) return;
    allow(role, {
      because: 'It looks which version is current, and stores the captured identities or keys as a candidate.',
      actions: ['secretsmanager:PutSecretValue', 'secretsmanager:DescribeSecret'],
      resources: this.arns,
    });
    allow(role, {
      because: 'Secrets Manager encrypts the secrets that it stores. Without GetSecretValue it cannot read them.',
      actions: ['kms:GenerateDataKey', 'kms:Decrypt'],
      resources: [this.key.keyArn],
      conditions: {
        StringLike: { 'kms:ViaService': viaService('secretsmanager', Stack.of(this).region) },
        StringEquals: { 'kms:EncryptionContext:SecretARN': this.arns },
      },
    });
  }

  grantPromote(role: Role): void {
    allow(role, {
      because: 'It makes the version current that the receipt of a sealed set names. It cannot read any version.',
      actions: ['secretsmanager:UpdateSecretVersionStage'],
      resources: this.arns,
    });
  }

  #secretOf({ id, secretName, what }: Kept): Secret {
    const secret = new Secret(this, id, {
      secretName,
      description: `${what}: the newest that a sealed set holds are AWSCURRENT`,
      ...(this.key && { encryptionKey: this.key }),
      // The first version is not secret. If this text changed, the next deployment would make it current.
      secretStringValue: SecretValue.unsafePlainText(PLACEHOLDER),
      removalPolicy: RemovalPolicy.RETAIN_ON_UPDATE_OR_DELETE,
    });
    const reason = 'Each run stores a version. Its keys are rotated on the ledger, not by Secrets Manager.';
    Validations.of(secret).acknowledge({ id: 'AwsSolutions-SMG4', reason });
    return secret;
  }
}
