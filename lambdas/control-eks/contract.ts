import { ProbeResponse } from '#core/aws/probe.ts';
import { EksRequest } from '#core/restore/eks-function.ts';
import { defineStep } from '#core/step.ts';

/** Reads, stops and starts the Deployments of one node on EKS. `EKS_SCOPE`: an `EksScope` as JSON. */
export const controlEks = defineStep({
  name: 'control-eks',
  env: ['EKS_SCOPE'],
  input: EksRequest,
  output: ProbeResponse,
  errors: [],
});
