import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { RDSClient } from '@aws-sdk/client-rds';
import { CreateSecretCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { ANVIL_PACKAGE, findAnvilBinary } from '../../src/cli/demo/network/anvil.ts';
import { startDemoChain } from '../../src/cli/demo/network/chain.ts';
import { CHAIN_NODE, DEMO_NETWORK, GENESIS_FILE, VALIDATOR_NODE } from '../../src/cli/demo/network/config.ts';
import { startOAuthServer } from '../../src/cli/demo/network/oauth-server.ts';
import { createDemoParticipant } from '../../src/cli/demo/network/participant.ts';
import { startValidatorEndpoint } from '../../src/cli/demo/network/validator-endpoint.ts';
import { ACCOUNT, type Ministack, REGION } from '../emulator/ministack.ts';
import { createDatabase } from '../emulator/rds.ts';
import { DemoUnavailable } from './errors.ts';

export const MEMBER = 'bank-a';
export const MEMBER_BUCKET = `${MEMBER}-chain`;
/** The validator's RDS instances, in the order in which they must be captured. */
export const DATABASES = ['validator-app', 'participant'] as const;
const BLOCKS = 30;
/** Lambdas may call a private address, such as loopback, only for a node with a VPC. The emulator ignores its ids. */
const VPC =
  '{ id: vpc-0a1b2c3d4e5f67890, subnets: [subnet-0a1b2c3d4e5f67890], securityGroups: [sg-0a1b2c3d4e5f67890] }';

/** What an operator has before the first deployment: nodes, their databases in RDS, and a config. */
export interface World {
  readonly config: string;
  readonly participantId: string;
}

/** Starts the toy nodes on loopback. `cleanup` stops them. */
export async function startWorld(
  { connection, home }: Ministack,
  cleanup: AsyncDisposableStack,
  signal: AbortSignal,
): Promise<World> {
  const binary = findAnvilBinary(import.meta.url);
  if (binary === undefined) throw new DemoUnavailable(`${ANVIL_PACKAGE} is not installed`, 'Run `npm ci`.');
  const chain = await startDemoChain({ binary, genesis: join(home, GENESIS_FILE), signal });
  cleanup.defer(chain.stop);
  await chain.grow(BLOCKS);

  // A Lambda fetches identities only over HTTPS, and trusts the emulator's certificate.
  const tls = { key: await readFile(join(home, 'tls.key')), cert: await readFile(join(home, 'tls.crt')) };
  const client = { clientId: 'backup', clientSecret: randomBytes(24).toString('base64url'), audience: 'validator' };
  const oauth = await startOAuthServer({ ...client, tls, now: () => new Date() });
  cleanup.defer(oauth.stop);
  const participant = createDemoParticipant('demo-validator');
  const endpoint = await startValidatorEndpoint({ participant, tls, accepts: oauth.accepts });
  cleanup.defer(endpoint.stop);

  const secret = await new SecretsManagerClient(connection).send(
    new CreateSecretCommand({ Name: 'validator-client', SecretString: client.clientSecret }),
  );
  const rds = new RDSClient(connection);
  for (const name of DATABASES) await createDatabase(rds, name);

  // The members are in the operator's account, because the emulator cannot copy between accounts.
  const config = `network: ${DEMO_NETWORK}
aws: { account: '${ACCOUNT}', region: ${REGION}, reports: { every: day } }
nodes:
  - name: ${VALIDATOR_NODE}
    protocol: splice
    every: 1 minute
    identities:
      url: ${endpoint.url}
      auth:
        tokenUrl: ${oauth.tokenUrl}
        clientId: ${client.clientId}
        clientSecret: { secretsManager: '${secret.ARN}' }
        audience: ${client.audience}
    vpc: ${VPC}
    components: { ${DATABASES.map((name) => `${name}: { rds: ${name} }`).join(', ')} }
  - name: ${CHAIN_NODE}
    protocol: ethereum
    client: geth
    enabled: true
    monitor: { rpc: '${chain.monitor.url}' }
    validators: [${chain.validators.map(({ name, url }) => `{ name: ${name}, rpc: '${url}' }`).join(', ')}]
members:
  - { id: ${MEMBER}, account: '${ACCOUNT}', bucket: ${MEMBER_BUCKET}, region: ${REGION} }
  - { id: bank-b, account: '${ACCOUNT}', bucket: bank-b-chain, region: ${REGION} }
`;
  return { config, participantId: participant.id };
}
