import { generateAgeIdentity } from '#io/crypto/age.ts';

export const FLEET_ENV = { account: '111111111111', region: 'eu-central-1' };
export const SECOND_VAULT = { bucket: 'provider-second-vault', account: '222222222222', region: 'eu-west-1' };

export const RECIPIENTS = [(await generateAgeIdentity()).recipient];
/** Enough for the largest fleet, in either account. */
export const SNAPSHOT_QUOTA = 20_000;
export const COPY_SETTINGS = { retention: { keepLast: 6, daily: 7 }, snapshotQuota: SNAPSHOT_QUOTA };

export const listValidatorNames = (count: number): string[] =>
  Array.from({ length: count }, (_, index) => `customer-${100 + index}`);

export const formatSecretArn = (name: string): string =>
  `arn:aws:secretsmanager:${FLEET_ENV.region}:${FLEET_ENV.account}:secret:mainnet/${name}-AbCdEf`;

const PLACEMENT = {
  subnets: ['subnet-0a1b2c3d4e5f67890', 'subnet-0a1b2c3d4e5f67891', 'subnet-0a1b2c3d4e5f67892'],
  securityGroups: ['sg-0a1b2c3d4e5f67890'],
};

function buildValidator(name: string) {
  const buildComponent = (databaseName: string) => ({
    rds: `mainnet-${name}-${databaseName}`,
    positions: { url: { secretsManager: formatSecretArn(`${name}-${databaseName}`) }, databaseName },
  });
  const auth = {
    tokenUrl: 'https://auth.example.com/oauth/token',
    clientId: `${name}-backup`,
    clientSecret: { secretsManager: formatSecretArn(`${name}-login`) },
    audience: 'https://canton.network.global',
  };
  return {
    name,
    protocol: 'splice',
    identities: { url: `https://wallet.${name}.example.com/api/validator`, auth },
    components: { 'validator-app': buildComponent('validator'), participant: buildComponent('participant') },
    probe: PLACEMENT,
    vpc: { id: 'vpc-0a1b2c3d4e5f67890', ...PLACEMENT },
  };
}

/** A provider's `ledgerhold.yaml`, with probes, restore tests, a second vault and the recovery workflow. */
export const buildFleetDocument = (count: number) => ({
  network: 'mainnet',
  aws: { ...FLEET_ENV, drills: { every: '30 days' }, recoveryWorkflow: true, snapshotQuota: SNAPSHOT_QUOTA },
  encryption: { recipients: RECIPIENTS },
  secondVault: { s3: SECOND_VAULT, ...COPY_SETTINGS },
  notify: { emails: ['ops@example.com'] },
  nodes: listValidatorNames(count).map(buildValidator),
});
