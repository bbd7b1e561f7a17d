/** A private synchronizer with two participants. */
export interface NetworkPlan {
  readonly name: string;
  /** The database that holds the orderer's tables. */
  readonly ordererDatabase: 'own' | 'sequencer';
  /** The `bin/canton` that founds it. Default: `LEDGERHOLD_CANTON`. */
  readonly founder?: string;
}

/** Every network has the same 21 ports of 127.0.0.1, because its databases store the sequencer's address. */
const FIRST_PORT = 10100;

export interface Login {
  readonly port: number;
  readonly user: string;
  readonly password: string;
}

export const PARTICIPANTS = ['participant', 'counterparty'] as const;
export type Participant = (typeof PARTICIPANTS)[number];

export const NODE_ROLES = ['sequencer', 'mediator', ...PARTICIPANTS] as const;
export type NodeRole = (typeof NODE_ROLES)[number];
export type Role = NodeRole | 'cantonbft';

/** A participant without an identity, and its database on the server of `participant`. */
export const REPLACEMENT = 'replacement';

export const isParticipant = (role: Role): role is Participant => role === 'participant' || role === 'counterparty';

/** 0 before the upgrade, and 1 for the successor. */
export type Serial = 0 | 1;

/** The settings of a role's database connection, in HOCON. */
type FormatLogin = (role: Role) => string;

/** The name of a node, and of its database. A participant keeps both in an upgrade. */
export const getNodeName = (role: Role, serial: Serial): string => (isParticipant(role) ? role : `${role}_${serial}`);

export function getPorts(role: NodeRole, serial: Serial) {
  const place = isParticipant(role) ? PARTICIPANTS.indexOf(role) : 2 + 2 * serial + NODE_ROLES.indexOf(role);
  return getPortsAt(place);
}

const REPLACEMENT_PLACE = 6;

function getPortsAt(place: number) {
  const first = FIRST_PORT + 3 * place;
  return { api: first, admin: first + 1, health: first + 2 };
}

/** Every node of the network, and of its successor, for one process. */
export function formatLiveConfig(plan: NetworkPlan, getLogin: (role: Role) => Login): string {
  const formatLogin = (role: Role, database: string) => {
    const { port, user, password } = getLogin(role);
    return `portNumber = ${port}, databaseName = ${database}, user = ${user}, password = ${JSON.stringify(password)}`;
  };
  const formatLive = (role: NodeRole, serial: Serial) =>
    formatNode(plan, role, serial, (each) => formatLogin(each, getNodeName(each, serial)));
  const replacement = { name: REPLACEMENT, ports: getPortsAt(REPLACEMENT_PLACE) };

  return [
    'canton.features { enable-preview-commands = yes, enable-testing-commands = yes, enable-repair-commands = yes }',
    ...NODE_ROLES.map((role) => formatLive(role, 0)),
    formatLive('sequencer', 1),
    formatLive('mediator', 1),
    formatNode(plan, 'participant', 1, (role) => formatLogin(role, REPLACEMENT), replacement),
  ].join('\n');
}

/** A network that was not upgraded, on the databases that `restore test --start` names in the environment. */
export function formatRestoreTestConfig(plan: NetworkPlan): string {
  const formatLogin: FormatLogin = (role) =>
    Object.entries({ portNumber: 'PORT', databaseName: 'DATABASE', user: 'USER', password: 'PASSWORD' })
      .map(([key, part]) => `${key} = \${DRILL_${role.toUpperCase()}_${part}}`)
      .join(', ');
  return NODE_ROLES.map((role) => formatNode(plan, role, 0, formatLogin)).join('\n');
}

function formatNode(
  plan: NetworkPlan,
  role: NodeRole,
  serial: Serial,
  formatLogin: FormatLogin,
  { name, ports } = { name: getNodeName(role, serial), ports: getPorts(role, serial) },
): string {
  const settings = [
    `storage ${formatStorage(formatLogin(role))}`,
    `admin-api { address = "127.0.0.1", port = ${ports.admin} }`,
    `monitoring.http-health-server { address = "127.0.0.1", port = ${ports.health} }`,
  ];

  if (isParticipant(role))
    settings.push(`ledger-api { address = "127.0.0.1", port = ${ports.api} }`, 'http-ledger-api.enabled = false');
  if (role === 'sequencer')
    settings.push(`public-api { address = "127.0.0.1", port = ${ports.api} }`, 'sequencer.type = BFT');
  if (role === 'sequencer' && plan.ordererDatabase === 'own')
    settings.push(`sequencer.config.storage ${formatStorage(formatLogin('cantonbft'))}`);
  // A successor takes over the identity of its predecessor.
  if (serial === 1) settings.push('init { identity.type = manual, generate-topology-transactions-and-keys = false }');

  return `canton.${isParticipant(role) ? 'participant' : role}s.${name} {\n  ${settings.join('\n  ')}\n}`;
}

export function formatStorage(login: string): string {
  const source = 'dataSourceClass = "org.postgresql.ds.PGSimpleDataSource"';
  return `{ type = postgres, parameters.migrate-and-start = true, config { ${source}, properties { serverName = "127.0.0.1", ${login} } } }`;
}
