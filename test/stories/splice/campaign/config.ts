/** The nodes' settings are those of Splice's LocalNet, on loopback and without a JSON API. */

export const AUDIENCE = 'https://validator.example.com';
export const ADMIN_USER = 'ledger-api-user';
export const OPERATOR_USER = 'operator';
export const PARTY_HINT = 'acme-validator-1';

const PORTS = {
  svLedger: 10301,
  svAdmin: 10302,
  sequencerPublic: 10303,
  sequencerAdmin: 10304,
  mediatorAdmin: 10305,
  scan: 10306,
  sv: 10307,
  orderer: 10308,
  ledger: 10311,
  admin: 10312,
  validator: 10313,
} as const;

export const SCAN_URL = `http://127.0.0.1:${PORTS.scan}`;
export const SPONSOR_URL = `http://127.0.0.1:${PORTS.sv}`;
export const VALIDATOR_URL = `http://127.0.0.1:${PORTS.validator}/api/validator`;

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

const at = (port: number) => ({ address: '127.0.0.1', port });

const AUTH = { algorithm: 'hs-256-unsafe', audience: AUDIENCE, secret: 'unsafe' };
const MANUAL_IDENTITY = { 'generate-topology-transactions-and-keys': false, identity: { type: 'manual' } };
const buildIdentity = (name: string) => ({ identity: { type: 'auto', identifier: { type: 'explicit', name } } });
const BFT_NETWORK = {
  'server-endpoint': {
    ...at(PORTS.orderer),
    'external-address': '127.0.0.1',
    'external-port': PORTS.orderer,
    'external-tls-config': { enabled: false },
  },
  'peer-endpoints': [],
};
const GLOBAL_DOMAIN = { global: { alias: 'global' } };

/** By default, a node looks for work every 30 seconds, which would be most of its first start. */
const AUTOMATION = { 'polling-interval': '10s' };

const INSTANCE_NAMES = {
  'network-name': 'Splice',
  'network-favicon-url': 'http://127.0.0.1/favicon.ico',
  'amulet-name': 'Amulet',
  'amulet-name-acronym': 'AMT',
  'name-service-name': 'Amulet Name Service',
  'name-service-name-acronym': 'ANS',
};

/** JSON is valid HOCON. */
const formatConfig = (nodes: object, canRepair = false): string =>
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

const buildStorage = ({ port, name, user, password }: Database, schema: string) => ({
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

const buildParticipant = (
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

const buildParticipantClient = (ledgerPort: number, adminPort: number) => ({
  'admin-api': { 'client-config': at(adminPort), 'auth-config': { type: 'none' } },
  'ledger-api': {
    'client-config': at(ledgerPort),
    'auth-config': { type: 'self-signed', user: ADMIN_USER, audience: AUDIENCE, secret: 'unsafe' },
  },
});

/** Scan exports a party's contracts through the repair service. */
export const formatSuperValidatorCanton = (locate: (name: string) => Database): string =>
  formatConfig(
    {
      participants: { sv: buildParticipant(locate('participant'), buildIdentity('sv'), PORTS.svLedger, PORTS.svAdmin) },
      sequencers: {
        sequencer: {
          init: MANUAL_IDENTITY,
          storage: buildStorage(locate('sequencer'), 'sequencer'),
          'public-api': at(PORTS.sequencerPublic),
          'admin-api': at(PORTS.sequencerAdmin),
          sequencer: {
            type: 'BFT',
            config: { storage: buildStorage(locate('sequencer'), 'sequencer'), 'initial-network': BFT_NETWORK },
          },
        },
      },
      mediators: {
        mediator: {
          init: MANUAL_IDENTITY,
          storage: buildStorage(locate('mediator'), 'mediator'),
          'admin-api': at(PORTS.mediatorAdmin),
        },
      },
    },
    true,
  );

export function formatSuperValidatorApps(locate: (name: string) => Database): string {
  const common = {
    'participant-client': buildParticipantClient(PORTS.svLedger, PORTS.svAdmin),
    'splice-instance-names': INSTANCE_NAMES,
    automation: AUTOMATION,
  };
  const scan = {
    ...common,
    'is-first-sv': true,
    'sv-user': ADMIN_USER,
    storage: buildStorage(locate('scan'), 'scan'),
    'admin-api': at(PORTS.scan),
    'synchronizer-nodes': { current: { sequencer: at(PORTS.sequencerAdmin), mediator: at(PORTS.mediatorAdmin) } },
    'enable-forced-acs-snapshots': true,
  };
  const sequencer = {
    'admin-api': at(PORTS.sequencerAdmin),
    'internal-api': at(PORTS.sequencerPublic),
    'external-public-api-url': `http://127.0.0.1:${PORTS.sequencerPublic}`,
    'sequencer-availability-delay': '0s',
  };
  const sv = {
    ...common,
    auth: AUTH,
    'ledger-api-user': ADMIN_USER,
    'validator-ledger-api-user': ADMIN_USER,
    'latest-packages-only': true,
    storage: buildStorage(locate('sv'), 'sv'),
    'admin-api': at(PORTS.sv),
    scan: { 'public-url': SCAN_URL, 'internal-url': SCAN_URL },
    'local-synchronizer-nodes': { current: { sequencer, mediator: { 'admin-api': at(PORTS.mediatorAdmin) } } },
    domains: GLOBAL_DOMAIN,
    onboarding: {
      type: 'found-dso',
      name: 'sv',
      'first-sv-reward-weight-bps': 10_000,
      'is-dev-net': true,
      // A participant prunes only up to a matching commitment.
      'acs-commitment-reconciliation-interval': '30s',
      // The validator buys no traffic.
      'initial-synchronizer-fees-config': { 'base-rate-burst-amount': 1_000_000_000 },
    },
    'onboarding-snapshots': { directory: 'snapshots' },
    'contact-point': '',
    'canton-identifier-config': { participant: 'sv', sequencer: 'sv', mediator: 'sv' },
  };
  return formatConfig({ 'scan-apps': { scan }, 'sv-apps': { sv } });
}

/** With a file of identities, the participant creates none of its own, and has the repair service. */
export function formatParticipant(database: Database, settings: AppSettings, connectsAtStart: boolean): string {
  const isReplacement = settings.identitiesFile !== undefined;
  const init = isReplacement ? MANUAL_IDENTITY : buildIdentity(settings.participantName);
  const participant = buildParticipant(database, init, PORTS.ledger, PORTS.admin, connectsAtStart);
  return formatConfig({ participants: { participant } }, isReplacement);
}

export const formatConsole = (token: string): string =>
  formatConfig({
    'remote-participants': { participant: { 'admin-api': at(PORTS.admin), 'ledger-api': at(PORTS.ledger), token } },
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
    auth: AUTH,
    'ledger-api-user': ADMIN_USER,
    'validator-wallet-users': [OPERATOR_USER],
    'validator-party-hint': partyHint,
    'latest-packages-only': true,
    storage: buildStorage(database, 'validator'),
    'admin-api': at(PORTS.validator),
    'participant-client': buildParticipantClient(PORTS.ledger, PORTS.admin),
    'scan-client': { type: 'trust-single', url: SCAN_URL },
    'app-instances': {},
    onboarding: { 'sv-client': { 'admin-api': { url: SPONSOR_URL } }, secret: onboardingSecret },
    domains: GLOBAL_DOMAIN,
    automation: AUTOMATION,
    'contact-point': '',
    'canton-identifier-config': { participant: participantName },
    'deduplication-duration': `${deduplicationSeconds ?? 86_400}s`,
    ...migration,
    ...pruning,
  };
  return formatConfig({ 'validator-apps': { validator_backend: app } });
}
