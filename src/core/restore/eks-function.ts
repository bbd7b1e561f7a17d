import * as z from 'zod';
import { getNodeFunctionName } from '../aws/probe.ts';
import type { Digest } from '../canonical.ts';

/** All that a node's function may act on. Only a deployment of the stack changes it. */
export const EksScope = z.object({ cluster: z.string(), namespace: z.string(), deployments: z.array(z.string()) });
export type EksScope = z.infer<typeof EksScope>;

/** A method of `Workloads`. The function refuses a `scope` that differs from its own. */
export const EksRequest = z.strictObject({
  scope: EksScope,
  verb: z.enum(['read', 'check', 'listBlocks', 'stop', 'start', 'release']),
  /** For `stop` and `start`. */
  names: z.array(z.string()).default([]),
});
export type EksRequest = z.infer<typeof EksRequest>;

/** The name in Lambda of the function that stops and starts a node on EKS. */
export const getEksFunctionName = (network: string, node: string, digest: Digest): string =>
  getNodeFunctionName('Eks', network, node, digest);
