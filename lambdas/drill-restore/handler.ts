import { rdsClient } from '../../src/aws/snapshots/client.ts';
import { snapshotCopies } from '../../src/aws/snapshots/restores.ts';
import { serve } from '../serve.ts';
import { vaultPorts } from '../vault-ports.ts';
import { drillRestore } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(drillRestore, run, (env) => ({
  ...vaultPorts(env),
  copies: snapshotCopies(rdsClient()),
  place: { subnetGroup: env.SUBNET_GROUP, securityGroup: env.SECURITY_GROUP },
}));
