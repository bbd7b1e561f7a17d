import { createPublicKey } from 'node:crypto';
import { KMSClient } from '@aws-sdk/client-kms';
import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { jest } from '@jest/globals';
import { createKeyInspector, findKeyUnusableReason } from '#aws/kms/key-states.ts';
import { createKmsSigner } from '#aws/kms/kms-signer.ts';
import { createS3Client } from '#aws/s3/client.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import { fetchSecretVersionOrFault } from '#aws/secrets/secret-states.ts';
import { readSnapshotInventory } from '#aws/snapshots/inventory.ts';
import { fetchSnapshotQuotas } from '#aws/snapshots/quotas.ts';
import { awsAlarms } from '#core/alarms/alarms.ts';
import type { Message } from '#core/checks/messages.ts';
import { WatchedNode } from '#core/checks/watched-node.ts';
import { NetworkName } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { createPowertoolsJournal } from '#lambdas/journal.ts';
import { serve } from '#lambdas/serve.ts';
import { createEmfGauges } from '#lambdas/shared/emf-gauges.ts';
import { createMessenger } from '#lambdas/shared/messenger.ts';
import { watchdog } from '#lambdas/watchdog/contract.ts';
import type { WatchdogPorts } from '#lambdas/watchdog/ports.ts';
import { run } from '#lambdas/watchdog/run.ts';
import { createCachedRetainedSetsReader } from '#vault/rotation/retained-sets.ts';
import { startAwsAccount } from '../../fakes/aws/aws-account.ts';
import { startFaultyS3 } from '../../fakes/aws/faulty-s3.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createFakeRds } from '../../fakes/snapshots/rds.ts';
import { generateKeys, toyProtocol } from '../sets/toy-sets.ts';
import { type Datapoint, parseAlarmKind, parseEmbeddedMetrics } from './cloudwatch.ts';
import { CREDENTIALS } from './watched-stack.ts';

/** Only a participant has ACS commitments. */
export const WATCHED_PROTOCOL: typeof toyProtocol = {
  ...toyProtocol,
  roles: { ...toyProtocol.roles, participant: { kind: 'database', holds: 'the contracts', required: false } },
};

export const KEYS = ['signing', 'envelope', 'bucket'].map((id) => `arn:aws:kms:eu-central-1:111111111111:key/${id}`);
export const IDENTITIES_KEY = 'arn:aws:kms:eu-central-1:111111111111:key/identities';
export const IDENTITIES = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:identities-AbCdEf';

export const createWatchedToyNode = (node = 'toy-1'): WatchedNode =>
  WatchedNode.parse({
    node,
    everySeconds: 14_400,
    timeZone: 'UTC',
    components: ['app', 'ledger'],
    credentials: [CREDENTIALS],
    identities: IDENTITIES,
  });

/** Runs the real watchdog handler with its AWS adapters against fakes on loopback. Metrics are read from its log. */
export async function startWatchdogFixture(nodes: readonly WatchedNode[] = [createWatchedToyNode()]) {
  const s3 = await startFaultyS3();
  const account = await startAwsAccount();
  const keys = generateKeys();
  const connection = { region: 'eu-central-1', credentials: { accessKeyId: 'key', secretAccessKey: 'secret' } };
  const accountConnection = { ...connection, endpoint: account.endpoint, maxAttempts: 1 };
  const client = createS3Client({ ...connection, endpoint: s3.endpoint });
  const vault = createS3Vault({ client, bucket: 'bucket', prefix: 'toy-net', account: '111111111111' });
  const der = createPublicKey(keys.publicKey).export({ type: 'spki', format: 'der' });
  for (const arn of [...KEYS, IDENTITIES_KEY]) account.keys.set(arn, { state: 'Enabled', publicKey: der });
  for (const arn of [CREDENTIALS, IDENTITIES]) account.secrets.set(arn, { versions: { one: ['AWSCURRENT'] } });
  const rds = createFakeRds({ now: () => fixture.now });
  const rdsServer = await rds.serve({ maxAttempts: 1 });
  const fixture = { s3, account, rds, keys, vault: vault as Vault, now: new Date('2026-11-01T08:10:00Z') };
  const kms = new KMSClient(accountConnection);
  const secrets = new SecretsManagerClient(accountConnection);
  const messages: Message[] = [];
  const messenger = createMessenger({
    vault: new MemoryVault(),
    clock: { now: () => fixture.now },
    topic: { publish: async (message) => void messages.push(message), listSubscriptions: async () => [] },
    journal: { note: () => {}, failure: () => {} },
  });
  const createPorts = (): WatchdogPorts => ({
    vault: fixture.vault,
    clock: { now: () => fixture.now },
    messenger,
    lookupProtocol: () => WATCHED_PROTOCOL,
    keys: KEYS.slice(0, 1),
    vaultKeys: KEYS.slice(1),
    readingKeys: KEYS.filter((key) => !key.endsWith('/envelope')),
    listRetainedSets: createCachedRetainedSetsReader(fixture.vault, { now: () => fixture.now }),
    gauges: createEmfGauges(),
    journal: createPowertoolsJournal(),
    publicKeyPem: createKmsSigner(kms, KEYS[0] ?? '').publicKeyPem,
    findKeyProblem: (arn) => findKeyUnusableReason(kms, arn),
    inspectKey: createKeyInspector(accountConnection),
    secretState: (arn) => fetchSecretVersionOrFault(secrets, arn),
    // Toy backups name no RDS server to filter by.
    fetchSnapshotInventory: (network) => readSnapshotInventory(rdsServer.client, network),
    fetchSnapshotQuotas: () => fetchSnapshotQuotas(rdsServer.client),
  });
  const environment = Object.fromEntries(watchdog.env.map((name) => [name, '']));
  const handler = serve(watchdog, run, createPorts, environment);
  const network = NetworkName.parse('toy-net');
  /** Invokes the watchdog once. Resolves to its metrics and its other log lines. */
  const turn = async (): Promise<{ metrics: Datapoint[]; log: string[] }> => {
    const lines = await captureOutputLines(() =>
      handler({ network, snapshots: true, ofNetwork: nodes[0]?.chain === undefined, nodes, keys: [IDENTITIES_KEY] }),
    );
    return { metrics: parseEmbeddedMetrics(lines), log: lines.filter((line) => !line.includes('"_aws"')) };
  };
  /** Those of the raised alarms, by their names in CloudWatch, that no message has named after three runs. */
  const listWithoutMessage = async (raised: readonly string[]): Promise<string[]> => {
    for (const _ of [2, 3]) await turn();
    // The problems of one run share a message.
    const lines = messages.flatMap(({ text }) => [...text.matchAll(/^Alarm: (.*) \(/gm)]);
    const named = lines.flatMap(([, names = '']) => names.split(', '));
    // CHECK_FAILED stands for those that CloudWatch does not have.
    const kinds = named.map((name) => (awsAlarms.some((each) => each === name) ? name : 'CHECK_FAILED'));
    return raised.filter((name) => !kinds.includes(parseAlarmKind(name)));
  };
  const stop = async () => void (await Promise.all([s3.stop(), account.stop(), rdsServer[Symbol.asyncDispose]()]));
  return Object.assign(fixture, { turn, listWithoutMessage, stop });
}

export type WatchdogFixture = Awaited<ReturnType<typeof startWatchdogFixture>>;

/** The lines that `act` writes, whether it fails or not. */
async function captureOutputLines(act: () => Promise<unknown>): Promise<string[]> {
  const chunks: string[] = [];
  const spies = [process.stdout, process.stderr].map((stream) =>
    jest.spyOn(stream, 'write').mockImplementation((text) => chunks.push(String(text)) > 0),
  );
  try {
    await act();
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
  return chunks
    .join('')
    .split('\n')
    .filter((line) => line !== '');
}
