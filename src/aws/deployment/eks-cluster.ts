import { DescribeClusterCommand, EKSClient } from '@aws-sdk/client-eks';
import { SignatureV4 } from '@smithy/signature-v4';
import { ClusterRefused, ClusterUnavailable } from '#core/restore/workloads.ts';
import type { ClusterEndpoint } from '#io/kubernetes/https-api.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { callAws, type ErrorRules, MISSING_PERMISSION_REMEDY } from '../clients/translate-error.ts';

/** EKS refuses the signer's default of an hour. It accepts a token for 15 minutes whatever this says. */
const TOKEN_SECONDS = 60;

/** Looks up a cluster's API server. Rejects with `ClusterUnavailable` or `ClusterRefused`. */
export async function describeEksCluster(
  name: string,
  eks: EKSClient = createAwsClient(EKSClient, buildClientOptions()),
): Promise<ClusterEndpoint> {
  const rules: ErrorRules = {
    toError: ({ reason, isTransient, denial }) => {
      const message = `the EKS cluster ${name} cannot be described: ${reason}`;
      if (isTransient)
        return new ClusterUnavailable(message, 'Give its subnets a NAT gateway, or a VPC endpoint for `eks`.');
      const remedy = 'Check `cluster` of `deployment.eks`. It must be in the stack’s account and Region.';
      return new ClusterRefused(message, denial === undefined ? remedy : MISSING_PERMISSION_REMEDY);
    },
  };
  const { cluster } = await callAws(rules, () => eks.send(new DescribeClusterCommand({ name })));

  const ca = cluster?.certificateAuthority?.data;
  if (cluster?.endpoint === undefined || ca === undefined)
    throw new ClusterUnavailable(`the EKS cluster ${name} is ${cluster?.status}`, 'Wait until it is active.');
  return {
    url: cluster.endpoint,
    ca: Buffer.from(ca, 'base64').toString('utf8'),
    signToken: () => signToken(eks, name),
  };
}

/** The token is a presigned request to STS, which the cluster sends. So signing needs no route to STS. */
async function signToken({ config }: EKSClient, cluster: string): Promise<string> {
  const region = await config.region();
  // The cluster accepts only STS's public name, whatever endpoint this process is told to use.
  const { hostname: eksHost } = config.endpointProvider({ Region: region, UseFIPS: false, UseDualStack: false }).url;
  const hostname = eksHost.replace(/^eks\./, 'sts.');

  const signer = new SignatureV4({ service: 'sts', region, credentials: config.credentials, sha256: config.sha256 });
  const request = {
    method: 'GET',
    protocol: 'https:',
    hostname,
    path: '/',
    query: { Action: 'GetCallerIdentity', Version: '2011-06-15' },
    headers: { host: hostname, 'x-k8s-aws-id': cluster },
  };
  const { query } = await signer.presign(request, { expiresIn: TOKEN_SECONDS });

  const url = `https://${hostname}/?${new URLSearchParams(query as Record<string, string>).toString()}`;
  return `k8s-aws-v1.${Buffer.from(url).toString('base64url')}`;
}
