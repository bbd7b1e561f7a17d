import { Duration } from 'aws-cdk-lib';
import type { CfnFunction } from 'aws-cdk-lib/aws-lambda';
import type { Construct } from 'constructs';
import type { ProbeDeployment } from '#config/aws/probes.ts';
import { getProbeName } from '#core/aws/probe.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { probe } from '#lambdas/probe/contract.ts';
import { requireApiRoutes } from '../network/api-routes.ts';
import { formatArn } from '../permissions/grants.ts';
import { StepLambda } from '../steps/step-lambda.ts';
import type { Storage } from '../storage/storage.ts';
import { allowRdsLogins } from './rds-logins.ts';

/** Where Lambda's Node.js runtimes have kept Amazon's certificate authorities. The probe also has those of RDS itself. */
const RDS_CA_FILE = '/var/runtime/ca-cert.pem';

/** The Lambda that reads one node's RDS databases from inside their VPC. It has no access to the vault. */
export class DatabaseProbe extends StepLambda<typeof probe> {
  readonly deployment: ProbeDeployment;

  constructor(scope: Construct, deployment: ProbeDeployment) {
    const { placement, probed } = deployment;
    const { network, node, databases } = probed;
    super(scope, `Probe-${node}`, {
      step: probe,
      // Below the minute after which a caller's socket times out.
      timeout: Duration.seconds(55),
      // Lambda derives the VPC from the subnets.
      vpc: { id: 'unused', ...placement },
      environment: { PROBED_NODE: JSON.stringify(probed), RDS_CA_FILE },
      grant: (role) => allowRdsLogins(role, databases),
    });
    this.deployment = deployment;
    (this.lambda.node.defaultChild as CfnFunction).functionName = getProbeName(network, node, sha256);
    if (deployment.isAutomatic !== true)
      requireApiRoutes(this, `the probe of ${node}`, placement.subnets, ['rds', 'secretsmanager']);
  }
}

/** The nodes of a network that have a probe, in all its stacks. */
export function listProbedNodes({ network, node }: Storage): string[] {
  const probes = node.root.node.findAll().filter((each) => each instanceof DatabaseProbe);
  return probes.flatMap(({ deployment: { probed } }) => (probed.network === network ? probed.node : []));
}

/** Matches a network's probes in all its stacks. Empty if it has none, so that an upgrade alone grants nothing. */
export function listProbeArnPatterns(storage: Storage): string[] {
  const { network } = storage;
  const hasProbe = listProbedNodes(storage).length > 0;
  return hasProbe ? [formatArn(storage, 'lambda', `function:${getProbeName(network, '*', sha256)}`)] : [];
}
