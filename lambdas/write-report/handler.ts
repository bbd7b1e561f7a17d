import { createLambdaSigner } from '#aws/kms/kms-signer.ts';
import { createS3Client } from '#aws/s3/client.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import { createRdsClient } from '#aws/snapshots/client.ts';
import { readSnapshotInventory } from '#aws/snapshots/inventory.ts';
import type { RdsRef } from '#core/snapshots/snapshots.ts';
import { getProtocol } from '#protocols/step-protocols.ts';
import { serve } from '../serve.ts';
import { createVersionedVaultPorts } from '../versioned-vault-ports.ts';
import { writeReport } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(writeReport, run, (env, _, { policy, second }) => {
  const { vault, clock } = createVersionedVaultPorts(env);
  const rds = createRdsClient();
  return {
    vault,
    clock,
    policy,
    second: second && createS3Vault({ ...second, client: createS3Client({ region: second.region }) }),
    signer: createLambdaSigner(env.SIGNING_KEY),
    lookupProtocol: getProtocol,
    listSnapshots: async (servers?: readonly RdsRef[]) =>
      (await readSnapshotInventory(rds, policy.network, servers)).available,
  };
});
