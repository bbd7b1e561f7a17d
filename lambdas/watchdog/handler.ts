import { KMSClient } from '@aws-sdk/client-kms';
import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { keyFault, keyLooker } from '../../src/aws/key-states.ts';
import { kmsSigner } from '../../src/aws/kms-signer.ts';
import { natureIn } from '../../src/aws/replication/nature.ts';
import { secretState } from '../../src/aws/secret-states.ts';
import { rdsClient } from '../../src/aws/snapshots/client.ts';
import { snapshotQuotaUsed } from '../../src/aws/snapshots/quotas.ts';
import { snapshotShelf } from '../../src/aws/snapshots/shelf.ts';
import { protocolNamed } from '../../src/protocols/step-protocols.ts';
import { keptSetsIn } from '../../src/vault/rotation/kept-sets.ts';
import { emfGauges } from '../emf-gauges.ts';
import { serve } from '../serve.ts';
import { vaultPorts } from '../vault-ports.ts';
import { watchdog } from './contract.ts';
import { run } from './run.ts';

/** Short, because the next turn starts in 5 minutes. Times in milliseconds. */
const LIMITS = { requestHandler: { connectionTimeout: 5_000, requestTimeout: 20_000, throwOnRequestTimeout: true } };

export const handler = serve(watchdog, run, (env, journal) => {
  const [kms, rds, secrets] = [new KMSClient(LIMITS), rdsClient(), new SecretsManagerClient(LIMITS)];
  const ports = vaultPorts(env);
  return {
    ...ports,
    journal,
    protocolNamed,
    gauges: emfGauges(),
    publicKeyPem: kmsSigner(kms, env.SIGNING_KEY).publicKeyPem,
    keys: [env.SIGNING_KEY],
    vaultKeys: [env.ENVELOPE_KEY, env.BUCKET_KEY],
    keyFault: (arn) => keyFault(kms, arn),
    keySight: keyLooker(LIMITS),
    keptSets: keptSetsIn(ports.vault, ports.clock),
    secretState: (arn) => secretState(secrets, arn),
    snapshotShelf: (network) => snapshotShelf(rds, network),
    snapshotQuotaUsed: () => snapshotQuotaUsed(rds),
    natureInRds: natureIn(rds),
    heads: new Map<string, number>(),
  };
});
