import { RemovalPolicy } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { Secret } from 'aws-cdk-lib/aws-secretsmanager';
import { Construct } from 'constructs';
import { getTokenSecretName } from '#core/aws/deployed-names.ts';
import { acknowledge } from '../permissions/acknowledge.ts';
import { addRolePermission } from '../permissions/grants.ts';

/**
 * A secret for each of these nodes, which keeps its OAuth token from one backup to the next. The token is encrypted with
 * the client's secret, and another can be requested, so the secret needs no KMS key of its own and is not retained.
 */
export class TokenSecrets extends Construct {
  readonly #arns: readonly string[];

  constructor(scope: Construct, id: string, network: string, nodes: readonly string[]) {
    super(scope, id);

    this.#arns = nodes.map((node) => {
      const secret = new Secret(this, node, {
        secretName: getTokenSecretName(network, node),
        description: `The encrypted OAuth token with which backups log in to ${node}`,
        removalPolicy: RemovalPolicy.DESTROY,
      });
      acknowledge(secret, 'AwsSolutions-SMG4', 'A backup replaces the token when it expires.');
      return secret.secretArn;
    });
  }

  grantReadWrite(role: Role): void {
    if (this.#arns.length === 0) return;

    addRolePermission(role, {
      because: 'It keeps a node’s OAuth token while it is valid, because providers ration them.',
      actions: ['secretsmanager:GetSecretValue', 'secretsmanager:PutSecretValue'],
      resources: this.#arns,
    });
  }
}
