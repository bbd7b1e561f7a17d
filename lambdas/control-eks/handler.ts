import { describeEksCluster } from '#aws/deployment/eks-cluster.ts';
import { EksScope } from '#core/restore/eks-function.ts';
import { serve } from '../serve.ts';
import { controlEks } from './contract.ts';
import { type EksPorts, run } from './run.ts';

export const handler = serve(
  controlEks,
  run,
  (env): EksPorts => ({ deployed: EksScope.parse(JSON.parse(env.EKS_SCOPE)), describeCluster: describeEksCluster }),
);
