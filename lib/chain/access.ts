import type { Role } from 'aws-cdk-lib/aws-iam';
import type { VpcPlacement } from '#config/nodes.ts';
import { defineError } from '#core/errors.ts';
import type { ChainEnvironment, DeployedChain } from '#lambdas/shared/deployed-chain.ts';
import { allowReadingSecrets } from '../permissions/grants.ts';

/** What a chain's steps need to call its RPC nodes: environment, VPC and permissions. */
export interface ChainAccess {
  readonly environment: ChainEnvironment;
  readonly blocksPerFile: number;
  readonly vpc: VpcPlacement | undefined;
  readonly grant: (role: Role) => void;
}

/** Lambda allows 4 KB for all environment variables together. */
export const MAX_CHAINS_BYTES = 3_300;

/** Thrown if a chain's validator addresses do not fit into a Lambda's environment. */
export const ChainTooWide = defineError('ChainTooWide', 'usage');

export function buildChainAccess(node: string, chain: DeployedChain, vpc: VpcPlacement | undefined): ChainAccess {
  const chains = JSON.stringify({ [node]: chain });
  if (Buffer.byteLength(chains) > MAX_CHAINS_BYTES) {
    throw new ChainTooWide(
      `the addresses of ${node} are ${Buffer.byteLength(chains)} bytes, and a Lambda's environment has room for ${MAX_CHAINS_BYTES}`,
      'Name fewer validators. A few more than `agreement` needs are enough.',
    );
  }
  // Collect each distinct secret ARN, whether it holds an address or a login.
  const secrets = new Set(Array.from(chains.matchAll(/"secretArn":"([^"]+)"/g), ([, arn = '']) => arn));
  return {
    environment: { CHAINS: chains },
    blocksPerFile: chain.blocksPerFile,
    vpc,
    grant: (role) => {
      const because = 'The config names these secrets: logins of nodes, and addresses that contain a key.';
      allowReadingSecrets(role, [...secrets], because);
    },
  };
}
