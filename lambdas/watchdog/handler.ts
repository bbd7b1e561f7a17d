import { KMSClient } from '@aws-sdk/client-kms';
import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { createAwsClient } from '#aws/clients/create-client.ts';
import { openLambdaMessageTopic } from '#aws/deployment/messages.ts';
import { createKeyInspector, describeKey, findKeyUnusableReason } from '#aws/kms/key-states.ts';
import { createKmsSigner } from '#aws/kms/kms-signer.ts';
import { fetchSecretVersionOrFault } from '#aws/secrets/secret-states.ts';
import { createRdsClient } from '#aws/snapshots/client.ts';
import { fetchRestoreNeeds } from '#aws/snapshots/groups.ts';
import { readSnapshotInventory } from '#aws/snapshots/inventory.ts';
import { fetchSnapshotQuotas } from '#aws/snapshots/quotas.ts';
import { createTopologyReader } from '#aws/snapshots/replication-topology.ts';
import { describeSecurityGroup } from '#aws/snapshots/security-group.ts';
import { MESSAGE_TOPIC, SubscribedTopic, TOPIC_VARIABLES } from '#core/checks/messages.ts';
import { getProtocol } from '#protocols/step-protocols.ts';
import { withRequestLimit } from '#vault/access/request-limit.ts';
import { createCachedRetainedSetsReader } from '#vault/rotation/retained-sets.ts';
import { serve } from '../serve.ts';
import { createEmfGauges } from '../shared/emf-gauges.ts';
import { createMessenger } from '../shared/messenger.ts';
import { createVersionedVaultPorts } from '../versioned-vault-ports.ts';
import { watchdog } from './contract.ts';
import { run } from './run.ts';

/** Timeouts in milliseconds. Kept short, because the watchdog runs again in 5 minutes. */
const LIMITS = { requestHandler: { requestTimeout: 20_000, throwOnRequestTimeout: true } };

async function listTopics(): Promise<SubscribedTopic[]> {
  const topics: SubscribedTopic[] = [];
  for (const kind of SubscribedTopic.shape.kind.options) {
    const arn = process.env[TOPIC_VARIABLES[kind]];
    if (arn !== undefined)
      topics.push({ kind, arn, subscriptions: await openLambdaMessageTopic(arn).listSubscriptions() });
  }
  return topics;
}

export const handler = serve(watchdog, run, (env, journal) => {
  const kms = createAwsClient(KMSClient, LIMITS);
  const rds = createRdsClient();
  const secrets = createAwsClient(SecretsManagerClient, LIMITS);
  const [, , , region = '', account = ''] = env.BUCKET_KEY.split(':');
  const ports = createVersionedVaultPorts(env);
  const vault = withRequestLimit(ports.vault);
  const topicArn = process.env[MESSAGE_TOPIC];
  const topic = topicArn && openLambdaMessageTopic(topicArn);
  return {
    ...ports,
    vault,
    journal,
    lookupProtocol: getProtocol,
    gauges: createEmfGauges(),
    messenger: topic ? createMessenger({ vault, clock: ports.clock, topic, journal }) : undefined,
    listTopics,
    publicKeyPem: createKmsSigner(kms, env.SIGNING_KEY).publicKeyPem,
    keys: [env.SIGNING_KEY],
    vaultKeys: [env.ENVELOPE_KEY, env.BUCKET_KEY],
    readingKeys: [env.SIGNING_KEY, env.BUCKET_KEY],
    findKeyProblem: (arn) => findKeyUnusableReason(kms, arn),
    // The signing key is made with the stack.
    readDeploymentTime: async () => (await describeKey(kms, env.SIGNING_KEY))?.CreationDate ?? ports.clock.now(),
    inspectKey: createKeyInspector(LIMITS),
    listRetainedSets: createCachedRetainedSetsReader(vault, ports.clock, { account, region }),
    secretState: (arn) => fetchSecretVersionOrFault(secrets, arn),
    fetchSnapshotInventory: (network, servers) => readSnapshotInventory(rds, network, servers),
    openRestoreNeeds: async (region, ...database) =>
      region === (await rds.config.region())
        ? fetchRestoreNeeds(describeSecurityGroup, region, ...database)
        : undefined,
    fetchSnapshotQuotas: () => fetchSnapshotQuotas(rds),
    fetchRdsReplicationInfo: createTopologyReader(rds),
  };
});
