import { KMSClient } from '@aws-sdk/client-kms';
import { LambdaClient } from '@aws-sdk/client-lambda';
import { copyReader } from '../../src/aws/drills/reader.ts';
import { kmsSigner } from '../../src/aws/kms-signer.ts';
import { rdsClient } from '../../src/aws/snapshots/client.ts';
import { snapshotCopies } from '../../src/aws/snapshots/restores.ts';
import { protocolNamed } from '../../src/protocols/step-protocols.ts';
import { serve } from '../serve.ts';
import { vaultPorts } from '../vault-ports.ts';
import { drillCheck } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(drillCheck, run, (env) => {
  const rds = rdsClient();
  return {
    ...vaultPorts(env),
    protocolNamed,
    signer: kmsSigner(new KMSClient(), env.SIGNING_KEY),
    copies: snapshotCopies(rds),
    // A second call would read everything again, beside the first.
    reader: copyReader({ rds, lambda: new LambdaClient({ maxAttempts: 1 }), reader: env.DRILL_READER }),
    place: { subnetGroup: env.SUBNET_GROUP, securityGroup: env.SECURITY_GROUP },
  };
});
