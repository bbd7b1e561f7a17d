import { createWorkflowRdsClient } from '#aws/snapshots/client.ts';
import { createSnapshotRestorer } from '#aws/snapshots/restores.ts';
import { serve } from '../serve.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { drillRestore } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(drillRestore, run, (env) => ({
  ...createVaultPorts(env),
  copies: createSnapshotRestorer(createWorkflowRdsClient()),
  place: { subnetGroup: env.SUBNET_GROUP, securityGroup: env.SECURITY_GROUP },
}));
