import { Duration } from 'aws-cdk-lib';
import { CfnAccessEntry } from 'aws-cdk-lib/aws-eks';
import type { CfnFunction } from 'aws-cdk-lib/aws-lambda';
import type { Construct } from 'constructs';
import type { EksFunctionPlan } from '#config/aws/eks.ts';
import { getEksFunctionName } from '#core/restore/eks-function.ts';
import { getRecoveryGroup } from '#core/restore/start-block.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { controlEks } from '#lambdas/control-eks/contract.ts';
import { requireRoutes } from '../network/api-routes.ts';
import { addRolePermission, formatArn } from '../permissions/grants.ts';
import { StepLambda } from '../steps/step-lambda.ts';

/** The Lambda that stops and starts one node on EKS. The workflow and the CLI invoke it, so one access entry suffices. */
export class EksFunction extends StepLambda<typeof controlEks> {
  constructor(parent: Construct, { network, node, scope, placement }: EksFunctionPlan) {
    super(parent, `Eks-${node}`, {
      step: controlEks,
      // Below the minute after which a caller's socket times out.
      timeout: Duration.seconds(55),
      // Lambda derives the VPC from the subnets.
      vpc: placement && { id: 'unused', ...placement },
      environment: { EKS_SCOPE: JSON.stringify(scope) },
      grant: (role) =>
        addRolePermission(role, {
          because: 'It looks up the endpoint and the certificate authority of the node’s cluster.',
          actions: ['eks:DescribeCluster'],
          resources: [formatArn(role, 'eks', `cluster/${scope.cluster}`)],
        }),
    });
    (this.lambda.node.defaultChild as CfnFunction).functionName = getEksFunctionName(network, node, sha256);

    // Each access policy of EKS that may scale also includes Secrets and exec, so the group gets a Role from the manifest.
    new CfnAccessEntry(this, 'AccessEntry', {
      clusterName: scope.cluster,
      principalArn: this.role.roleArn,
      type: 'STANDARD',
      kubernetesGroups: [getRecoveryGroup(network, node)],
    });

    if (placement === undefined) return;
    const subject = {
      caller: `the EKS function of ${node}`,
      warningId: 'ledgerhold:probe-routes',
      prop: 'deployment.eks.subnets',
    };
    requireRoutes(this, subject, placement.subnets, { services: ['eks'] });
  }
}
