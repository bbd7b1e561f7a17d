/** The nodes' settings are those of Splice's LocalNet, on loopback and without a JSON API. */

export const AUDIENCE = 'https://validator.example.com';
export const ADMIN_USER = 'ledger-api-user';
export const OPERATOR_USER = 'operator';
export const PARTY_HINT = 'acme-validator-1';

export const VALIDATOR_PORTS = { ledger: 10311, admin: 10312, validator: 10313 } as const;

/** The ports of a super validator. The founder has the index 0. */
export function getSuperValidatorPorts(index: number) {
  const base = 10300 + 20 * index;
  return {
    ledger: base + 1,
    admin: base + 2,
    sequencerPublic: base + 3,
    sequencerAdmin: base + 4,
    mediatorAdmin: base + 5,
    scan: base + 6,
    sv: base + 7,
    orderer: base + 8,
  };
}

export const toUrl = (port: number): string => `http://127.0.0.1:${port}`;

export const SCAN_URL = toUrl(getSuperValidatorPorts(0).scan);
export const SPONSOR_URL = toUrl(getSuperValidatorPorts(0).sv);
export const VALIDATOR_URL = `${toUrl(VALIDATOR_PORTS.validator)}/api/validator`;

/** A database on loopback. */
export interface Database {
  readonly port: number;
  readonly name: string;
  readonly user: string;
  readonly password: string;
}

/** What an operator sets for the validator app. */
export interface AppSettings {
  readonly onboardingSecret: string;
  readonly participantName: string;
  readonly partyHint: string;
  /** The identities that a new participant gets, as with `start.sh -i`. */
  readonly identitiesFile?: string | undefined;
  /** Makes the participant prune every ten seconds what is older than this. */
  readonly pruningSeconds?: number | undefined;
  /** Splice requires it to be shorter than the pruning window. Default: a day. */
  readonly deduplicationSeconds?: number | undefined;
}

export const at = (port: number) => ({ address: '127.0.0.1', port });

export const AUTH = { algorithm: 'hs-256-unsafe', audience: AUDIENCE, secret: 'unsafe' };
export const MANUAL_IDENTITY = { 'generate-topology-transactions-and-keys': false, identity: { type: 'manual' } };
export const buildIdentity = (name: string) => ({ identity: { type: 'auto', identifier: { type: 'explicit', name } } });
export const GLOBAL_DOMAIN = { global: { alias: 'global' } };

/** By default, a node looks for work every 30 seconds, which would be most of its first start. */
export const AUTOMATION = { 'polling-interval': '20s' };

/** JSON is valid HOCON. */
export const formatConfig = (nodes: object, canRepair = false): string =>
  JSON.stringify({
    canton: {
      features: {
        'enable-preview-commands': true,
        'enable-testing-commands': true,
        'enable-repair-commands': canRepair,
      },
      parameters: {
        'non-standard-config': true,
        'enable-key-download': true,
        'startup-memory-check-config': { 'reporting-level': 'ignore' },
      },
      ...nodes,
    },
  });

export const buildStorage = ({ port, name, user, password }: Database, schema: string) => ({
  type: 'postgres',
  config: {
    dataSourceClass: 'org.postgresql.ds.PGSimpleDataSource',
    properties: {
      serverName: '127.0.0.1',
      portNumber: port,
      databaseName: name,
      currentSchema: schema,
      user,
      password,
    },
  },
  parameters: { 'max-connections': 8, 'migrate-and-start': true },
});

export const buildParticipant = (
  database: Database,
  init: object,
  ledgerPort: number,
  adminPort: number,
  connectsAtStart = true,
) => ({
  init: { ...init, 'ledger-api': { 'max-deduplication-duration': '30s' } },
  storage: buildStorage(database, 'participant'),
  'admin-api': at(adminPort),
  'ledger-api': {
    ...at(ledgerPort),
    'max-token-lifetime': 'Inf',
    'auth-services': [{ type: 'unsafe-jwt-hmac-256', 'target-audience': AUDIENCE, secret: 'unsafe' }],
    'user-management-service': { 'additional-admin-user-id': ADMIN_USER },
    'admin-token-config': { 'admin-claim': true },
  },
  'http-ledger-api': { enabled: false },
  parameters: { 'journal-garbage-collection-delay': '24h', 'connect-to-synchronizers-on-startup': connectsAtStart },
});

export const buildParticipantClient = (ledgerPort: number, adminPort: number) => ({
  'admin-api': { 'client-config': at(adminPort), 'auth-config': { type: 'none' } },
  'ledger-api': {
    'client-config': at(ledgerPort),
    'auth-config': { type: 'self-signed', user: ADMIN_USER, audience: AUDIENCE, secret: 'unsafe' },
  },
});

/** With a file of identities, the participant creates none of its own, and has the repair service. */
export function formatParticipant(database: Database, settings: AppSettings, connectsAtStart: boolean): string {
  const isReplacement = settings.identitiesFile !== undefined;
  const init = isReplacement ? MANUAL_IDENTITY : buildIdentity(settings.participantName);
  const participant = buildParticipant(database, init, VALIDATOR_PORTS.ledger, VALIDATOR_PORTS.admin, connectsAtStart);
  return formatConfig({ participants: { participant } }, isReplacement);
}

export const formatConsole = (token: string): string =>
  formatConfig({
    'remote-participants': {
      participant: { 'admin-api': at(VALIDATOR_PORTS.admin), 'ledger-api': at(VALIDATOR_PORTS.ledger), token },
    },
  });

/** What a validator's app has in common with that of a super validator. */
export const buildValidatorApp = (database: Database, participantName: string, scanUrl: string) => ({
  auth: AUTH,
  'ledger-api-user': ADMIN_USER,
  'validator-wallet-users': [OPERATOR_USER],
  'latest-packages-only': true,
  storage: buildStorage(database, 'validator'),
  'admin-api': at(VALIDATOR_PORTS.validator),
  'participant-client': buildParticipantClient(VALIDATOR_PORTS.ledger, VALIDATOR_PORTS.admin),
  'scan-client': { type: 'trust-single', url: scanUrl },
  'app-instances': {},
  domains: GLOBAL_DOMAIN,
  automation: AUTOMATION,
  'contact-point': '',
  'canton-identifier-config': { participant: participantName },
});

export function formatValidatorApp(database: Database, settings: AppSettings): string {
  const {
    onboardingSecret,
    participantName,
    partyHint,
    identitiesFile: file,
    pruningSeconds,
    deduplicationSeconds,
  } = settings;
  const migration = file !== undefined && {
    'participant-bootstrapping-dump': { type: 'file', file, 'new-participant-identifier': participantName },
    'migrate-validator-party': { scan: { 'admin-api': { url: SCAN_URL } } },
  };
  const pruning = pruningSeconds !== undefined && {
    'participant-pruning-schedule': { cron: '/10 * * * * ?', 'max-duration': '9s', retention: `${pruningSeconds}s` },
  };
  const app = {
    ...buildValidatorApp(database, participantName, SCAN_URL),
    'validator-party-hint': partyHint,
    onboarding: { 'sv-client': { 'admin-api': { url: SPONSOR_URL } }, secret: onboardingSecret },
    'deduplication-duration': `${deduplicationSeconds ?? 86_400}s`,
    ...migration,
    ...pruning,
  };
  return formatConfig({ 'validator-apps': { validator_backend: app } });
}
