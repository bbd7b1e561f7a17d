import {
  ADMIN_USER,
  AUTH,
  AUTOMATION,
  at,
  buildIdentity,
  buildParticipant,
  buildParticipantClient,
  buildStorage,
  buildValidatorApp,
  type Database,
  formatConfig,
  GLOBAL_DOMAIN,
  getSuperValidatorPorts,
  MANUAL_IDENTITY,
  SCAN_URL,
  SPONSOR_URL,
  toUrl,
} from './config.ts';

/** Without that of a validator app. As in Splice's charts, the orderer has a database of its own. */
export const SV_DATABASES = ['participant', 'sequencer', 'cantonbft', 'mediator', 'scan', 'sv'] as const;
export type SvDatabase = (typeof SV_DATABASES)[number] | 'validator';

/** A super validator that joins the founder. */
export interface Member {
  readonly name: string;
  /** A pair of P-256 keys, as DER in Base64. */
  readonly keys: { readonly publicKey: string; readonly privateKey: string };
}

export interface SuperValidatorNode {
  readonly name: string;
  /** The founder has none. */
  readonly keys?: Member['keys'];
  /** Only a node with the port `validator` has a validator app, and with it wallets. */
  readonly ports: ReturnType<typeof getSuperValidatorPorts> & { readonly validator?: number };
  locate(database: SvDatabase): Database;
}

const REWARD_WEIGHT = 10_000;

const INSTANCE_NAMES = {
  'network-name': 'Splice',
  'network-favicon-url': 'http://127.0.0.1/favicon.ico',
  'amulet-name': 'Amulet',
  'amulet-name-acronym': 'AMT',
  'name-service-name': 'Amulet Name Service',
  'name-service-name-acronym': 'ANS',
};

/** The nodes of one process need different names. */
const byName = (nodes: readonly SuperValidatorNode[], suffix: string, build: (node: SuperValidatorNode) => object) =>
  Object.fromEntries(nodes.map((node) => [`${node.name}${suffix}`, build(node)]));

function buildSequencer({ ports, locate }: SuperValidatorNode): object {
  const external = { 'external-address': '127.0.0.1', 'external-port': ports.orderer };
  const endpoint = { ...at(ports.orderer), ...external, 'external-tls-config': { enabled: false } };
  const orderer = {
    storage: buildStorage(locate('cantonbft'), 'sequencer'),
    'initial-network': { 'server-endpoint': endpoint, 'peer-endpoints': [] },
    // By default, an idle orderer makes two blocks a second.
    'consensus-empty-block-creation-timeout': '2s',
  };
  return {
    init: MANUAL_IDENTITY,
    storage: buildStorage(locate('sequencer'), 'sequencer'),
    'public-api': at(ports.sequencerPublic),
    'admin-api': at(ports.sequencerAdmin),
    sequencer: { type: 'BFT', config: orderer },
  };
}

/** Scan exports a party's contracts through the repair service. */
export const formatSuperValidatorCanton = (nodes: readonly SuperValidatorNode[]): string =>
  formatConfig(
    {
      participants: byName(nodes, '', ({ name, ports, locate }) =>
        buildParticipant(locate('participant'), buildIdentity(name), ports.ledger, ports.admin),
      ),
      sequencers: byName(nodes, '-sequencer', buildSequencer),
      mediators: byName(nodes, '-mediator', ({ ports, locate }) => ({
        init: MANUAL_IDENTITY,
        storage: buildStorage(locate('mediator'), 'mediator'),
        'admin-api': at(ports.mediatorAdmin),
      })),
    },
    true,
  );

const buildApp = ({ ports, locate }: SuperValidatorNode, app: 'scan' | 'sv') => ({
  'participant-client': buildParticipantClient(ports.ledger, ports.admin),
  'splice-instance-names': INSTANCE_NAMES,
  automation: AUTOMATION,
  storage: buildStorage(locate(app), app),
  'admin-api': at(ports[app]),
});

function buildScan(node: SuperValidatorNode): object {
  const { ports, keys } = node;
  const current = {
    sequencer: at(ports.sequencerAdmin),
    mediator: at(ports.mediatorAdmin),
    'canton-bft': { 'p2p-url': toUrl(ports.orderer) },
  };
  return {
    ...buildApp(node, 'scan'),
    ...(keys === undefined ? { 'is-first-sv': true } : { 'sponsor-scan-url': { url: SCAN_URL } }),
    'sv-user': ADMIN_USER,
    'synchronizer-nodes': { current },
    'enable-forced-acs-snapshots': true,
  };
}

function buildOnboarding({ name, keys }: SuperValidatorNode): object {
  if (keys === undefined) {
    const onboarding = {
      type: 'found-dso',
      name,
      'first-sv-reward-weight-bps': REWARD_WEIGHT,
      'is-dev-net': true,
      // A participant prunes only up to a matching commitment.
      'acs-commitment-reconciliation-interval': '30s',
      // The validator buys no traffic.
      'initial-synchronizer-fees-config': { 'base-rate-burst-amount': 1_000_000_000 },
    };
    return { onboarding, domains: GLOBAL_DOMAIN };
  }

  const onboarding = {
    type: 'join-with-key',
    name,
    'public-key': keys.publicKey,
    'private-key': keys.privateKey,
    'sv-client': { 'admin-api': { url: SPONSOR_URL } },
    'scan-client': { 'admin-api': { url: SCAN_URL } },
  };
  const url = toUrl(getSuperValidatorPorts(0).sequencerPublic);
  return { onboarding, domains: { global: { ...GLOBAL_DOMAIN.global, url } } };
}

function buildSv(node: SuperValidatorNode, members: readonly Member[]): object {
  const { name, ports } = node;
  const sequencer = {
    'admin-api': at(ports.sequencerAdmin),
    'internal-api': at(ports.sequencerPublic),
    'external-public-api-url': toUrl(ports.sequencerPublic),
    'sequencer-availability-delay': '0s',
  };
  return {
    ...buildApp(node, 'sv'),
    ...buildOnboarding(node),
    auth: AUTH,
    'ledger-api-user': ADMIN_USER,
    'validator-ledger-api-user': ADMIN_USER,
    'latest-packages-only': true,
    scan: { 'public-url': toUrl(ports.scan), 'internal-url': toUrl(ports.scan) },
    'local-synchronizer-nodes': { current: { sequencer, mediator: { 'admin-api': at(ports.mediatorAdmin) } } },
    'approved-sv-identities': members.map((member) => ({
      name: member.name,
      'public-key': member.keys.publicKey,
      'reward-weight-bps': REWARD_WEIGHT,
    })),
    // On a busy machine, the default of five seconds makes healthy orderers replace each other.
    'canton-bft-sequencing-parameters': { 'pbft-view-change-timeout': '15s' },
    'onboarding-snapshots': { directory: `snapshots-${name}` },
    'contact-point': '',
    'canton-identifier-config': { participant: name, sequencer: name, mediator: name },
  };
}

const buildWallets = ({ name, ports, locate }: SuperValidatorNode): object => ({
  ...buildValidatorApp(locate('validator'), name, toUrl(ports.scan)),
  'sv-validator': true,
  'sv-user': ADMIN_USER,
});

/** `members`: all super validators that the nodes let join. */
export function formatSuperValidatorApps(nodes: readonly SuperValidatorNode[], members: readonly Member[]): string {
  const withWallets = nodes.filter(({ ports }) => ports.validator !== undefined);
  return formatConfig({
    'scan-apps': byName(nodes, '-scan', buildScan),
    'sv-apps': byName(nodes, '', (node) => buildSv(node, members)),
    'validator-apps': byName(withWallets, '-validator', buildWallets),
  });
}
