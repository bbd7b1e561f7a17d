import { openProbe } from '#aws/deployment/probe.ts';
import { createLambdaSigner } from '#aws/kms/kms-signer.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { claimSlot, UPGRADING_NODES, UpgradingNodes } from './contract.ts';
import { run } from './run.ts';
import type { SuccessorPorts } from './successors.ts';

/** Enough for a cold start, and half of this function's own time. */
const PROBE_TIMEOUT_SECONDS = 30;

export const handler = serve(claimSlot, run, (env) => {
  const signer = createLambdaSigner(env.SIGNING_KEY);
  const successors: SuccessorPorts = {
    nodes: UpgradingNodes.parse(JSON.parse(process.env[UPGRADING_NODES] ?? '[]')),
    openProbe: (network, node) => openProbe({ network, node, timeoutSeconds: PROBE_TIMEOUT_SECONDS }),
  };
  return { ...createVaultPorts(env), successors, readKeys: async () => [await signer.publicKeyPem()] };
});
