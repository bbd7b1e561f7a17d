import type { Role } from 'aws-cdk-lib/aws-iam';
import type { DeployedChain } from '../../lambdas/deployed-chain.ts';
import type { VpcPlace } from '../../src/config/nodes.ts';
import { defineError } from '../../src/core/errors.ts';
import { allow } from '../grants.ts';

/** How the steps of a chain reach its nodes: their environment and rights. */
export interface ChainReach {
  /** The value of `CHAINS`. */
  readonly chains: string;
  readonly blocksPerFile: number;
  readonly vpc: VpcPlace | undefined;
  readonly grant: (role: Role) => void;
}

/** Lambda has 4 KB for all variables together. */
const LIMIT = 3_300;

/** The validators do not fit into a Lambda's environment. */
export const ChainTooWide = defineError('ChainTooWide', 'usage');

export function chainReach(node: string, chain: DeployedChain, vpc: VpcPlace | undefined): ChainReach {
  const chains = JSON.stringify({ [node]: chain });
  if (Buffer.byteLength(chains) > LIMIT) {
    throw new ChainTooWide(
      `the addresses of ${node} are ${Buffer.byteLength(chains)} bytes, and a Lambda's environment has room for ${LIMIT}`,
      'Name fewer validators. A few more than `agreement` needs are enough.',
    );
  }
  // Every secret once, whether it is an address or a login.
  const secrets = new Set(Array.from(chains.matchAll(/"secretArn":"([^"]+)"/g), ([, arn = '']) => arn));
  return {
    chains,
    blocksPerFile: chain.blocksPerFile,
    vpc,
    grant: (role) =>
      allow(role, {
        because: 'The config names these secrets: logins of nodes, and addresses that contain a key.',
        actions: ['secretsmanager:GetSecretValue'],
        resources: [...secrets],
      }),
  };
}
