import { formatStorage, type Login, PARTICIPANTS } from '../canton-config.ts';

export const SEQUENCERS = ['sequencer1', 'sequencer2', 'sequencer3', 'sequencer4'] as const;
export type Sequencer = (typeof SEQUENCERS)[number];

export const MEMBERS = ['mediator', ...PARTICIPANTS] as const;

/** Each is also the name of its database. */
export const NODES = [...SEQUENCERS, ...MEMBERS] as const;
export type NodeName = (typeof NODES)[number];

export const isSequencer = (name: string): name is Sequencer => SEQUENCERS.some((each) => each === name);

export const getRole = (name: NodeName): string => {
  if (isSequencer(name)) return 'sequencer';
  return name === 'mediator' ? name : 'participant';
};

/** The orderers that have a database of their own, on their sequencer's server. */
const OWN_ORDERERS: Partial<Record<NodeName, string>> = { sequencer1: 'orderer1', sequencer2: 'orderer2' };

/** The database that has the orderer's tables. */
export const getOrdererDatabase = (name: Sequencer): string => OWN_ORDERERS[name] ?? name;

export function listDatabases(name: NodeName): string[] {
  const orderer = OWN_ORDERERS[name];
  return orderer === undefined ? [name] : [name, orderer];
}

/** The ports are fixed, because the databases store the sequencers' addresses. */
const FIRST_PORT = 10200;

export function getPorts(name: NodeName) {
  const first = FIRST_PORT + 4 * NODES.indexOf(name);
  return { api: first, admin: first + 1, health: first + 2, peers: first + 3 };
}

/** Every node, for any process. An orderer that crashes must not end the other nodes of its process. */
export const formatConfig = (getLogin: (name: NodeName) => Login): string =>
  [
    'canton.features { enable-preview-commands = yes, enable-testing-commands = yes }',
    'canton.parameters.exit-on-fatal-failures = false',
    // The defaults are too short for seven nodes on a busy machine.
    'canton.parameters.timeouts { console.bounded = 5 minutes, processing.sequencer-info = 4 minutes }',
    ...NODES.map((name) => formatNode(name, getLogin(name))),
  ].join('\n');

const formatAddress = (port: number): string => `address = "127.0.0.1", port = ${port}`;

const formatDatabase = (database: string, { port, user, password }: Login): string =>
  formatStorage(
    `portNumber = ${port}, databaseName = ${database}, user = ${user}, password = ${JSON.stringify(password)}`,
  );

function formatNode(name: NodeName, login: Login): string {
  const ports = getPorts(name);
  const orderer = OWN_ORDERERS[name];
  const settings = [
    `storage ${formatDatabase(name, login)}`,
    `admin-api { ${formatAddress(ports.admin)} }`,
    `monitoring.http-health-server { ${formatAddress(ports.health)} }`,
  ];

  if (getRole(name) === 'participant')
    settings.push(`ledger-api { ${formatAddress(ports.api)} }`, 'http-ledger-api.enabled = false');
  if (isSequencer(name))
    settings.push(`public-api { ${formatAddress(ports.api)} }`, 'sequencer.type = BFT', formatPeers(name));
  if (orderer !== undefined) settings.push(`sequencer.config.storage ${formatDatabase(orderer, login)}`);

  return `canton.${getRole(name)}s.${name} {\n  ${settings.join('\n  ')}\n}`;
}

function formatPeers(name: Sequencer): string {
  const { peers: port } = getPorts(name);
  const own = `${formatAddress(port)}, external-address = "127.0.0.1", external-port = ${port}, external-tls-config.enabled = false`;
  const peers = SEQUENCERS.filter((each) => each !== name).map(
    (each) => `{ ${formatAddress(getPorts(each).peers)}, tls-config.enabled = false }`,
  );
  return `sequencer.config.initial-network { server-endpoint { ${own} }, peer-endpoints = [${peers.join(', ')}] }`;
}
