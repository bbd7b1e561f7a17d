import type { FileCompression } from '#core/chain/chain.ts';
import type { ClientContainer } from '#core/restore/client-container.ts';
import type { Client } from '../clients.ts';
import { splitOptions } from './command-line.ts';

/** Where a client and its files are. Paths are written as they appear in a command. */
export interface ClientPaths {
  readonly binary: string;
  readonly datadir: string;
  readonly genesis: string;
  /** More options for every command, such as `--cache=4096`. */
  readonly args: readonly string[];
  /** Then `binary` is a program of its image, and the paths in `args` are the container's. */
  readonly container?: ClientContainer | undefined;
}

/** Settings for running a client without peers, only to serve local RPC requests. */
export interface Isolation {
  /** The address of JSON-RPC: the loopback address, unless the client has a container's network to itself. */
  readonly host: string;
  /** Its port. */
  readonly rpc: number;
  /** A second loopback port, for the engine API. With GoQuorum, nothing listens on it. */
  readonly spare: number;
  /** Path of the config file that contains `ClientCommands.isolation`. */
  readonly config: string;
  /** A folder for temporary files. */
  readonly work: string;
  /** GoQuorum only: `raft` serves queries on a Raft chain; `import` also accepts blocks over RPC. */
  readonly mode: 'query' | 'raft' | 'import';
}

/** The commands that load a chain into an Ethereum client. Each command is an argv array. */
export interface ClientCommands {
  readonly title: string;
  /** The default name of the program. */
  readonly program: string;
  /** The compressions that the client can read. */
  readonly reads: readonly FileCompression[];
  /** Environment variables that the client needs, unless they are already set. */
  readonly environment: Readonly<Record<string, string>>;
  /** The argument that makes it print its version, and where the number is in that output. */
  readonly version: readonly [argument: string, number: RegExp];
  /** The user's options for a client that we run beside a live node: without that node's ports and key. */
  readonly isolateArgs: (args: readonly string[], work: string) => string[];
  /** Undefined if the client creates its database itself from the genesis in every command. */
  readonly init: ((paths: ClientPaths) => readonly string[]) | undefined;
  readonly importFile: (paths: ClientPaths, file: string) => readonly string[];
  /** Content of a config file that keeps the client off public interfaces, if no command-line option can. */
  readonly isolation: string | undefined;
  /**
   * Starts the client without contact to others: no peers, no discovery, and JSON-RPC with `eth` on one loopback port.
   * Its options must have gone through `isolateArgs`.
   */
  readonly serve: (paths: ClientPaths, isolation: Isolation) => readonly string[];
  /** Completes "start the node …" for an operator, so that it meets no peer. */
  readonly withoutPeers: string;
  /** Path, within the data directory, of the node key that the client generates if none exists. */
  readonly nodeKey: string;
  /** The paths within the data directory that make up the database. */
  readonly database: readonly string[];
  /** Keys, and the other paths that belong to one node and not to the chain. Stored state leaves them out. */
  readonly ownFiles: readonly string[];
  /** The lists of peers and permissions that the client reads from its data directory, although no option names them. */
  readonly unnamedFiles: readonly string[];
  readonly hazards: readonly string[];
  readonly notInFiles: readonly string[];
  readonly after: readonly string[];
}

const buildGethArgv = ({ binary, datadir, args }: ClientPaths): string[] => [binary, ...args, '--datadir', datadir];

const buildGethIsolationArgs = ({ host, rpc, config, mode }: Isolation): string[] => [
  '--config',
  config,
  '--nodiscover',
  '--maxpeers',
  '0',
  '--nat',
  'none',
  '--ipcdisable',
  '--http',
  '--http.addr',
  host,
  '--http.port',
  String(rpc),
  '--http.api',
  mode === 'import' ? 'eth,web3,admin,istanbul' : 'eth,web3',
];

/** Node id of the nonexistent qlight server. Any valid public key will do: this is the generator of secp256k1. */
const NO_SERVER_KEY =
  '79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798483ada7726a3c4655da4fbfc0e1108a8fd17b448a68554199c47d08ffb10d4b8';

/**
 * GoQuorum opens a Raft chain only with `--raft`. Raft listens on every address, and writes a log from which no cluster
 * forms. As a qlight client, here of a server that does not exist, GoQuorum accepts `--raft` and does not start Raft
 * (`cmd/geth/config.go`).
 */
const buildIsolatedRaftArgs = ({ spare, work }: Isolation): string[] => [
  '--raft',
  '--raftjoinexisting',
  '1',
  '--raftlogdir',
  work,
  '--qlight.client',
  '--qlight.client.serverNode',
  `enode://${NO_SERVER_KEY}@127.0.0.1:${spare}`,
  '--qlight.client.serverNodeRPC',
  `http://127.0.0.1:${spare}`,
];

/** `--port` listens on every address; only the config file can restrict P2P to loopback. */
const LOOPBACK_P2P_CONFIG = '[Node.P2P]\nListenAddr = "127.0.0.1:0"\n';

const buildBesuArgv = ({ binary, datadir, genesis, args }: ClientPaths): string[] => [
  binary,
  ...args,
  `--data-path=${datadir}`,
  `--genesis-file=${genesis}`,
];

/** Also drops the values that follow as arguments of their own. */
const omitOptions = (args: readonly string[], name: RegExp): string[] =>
  splitOptions(args).flatMap(({ flag, words }) => (name.test(flag) ? [] : words));

const GETH_LISTENERS = /^--?(?:port|ws|graphql|metrics|pprof|authrpc|http|discovery\.port)(?:[.=]|$)/;
const BESU_LISTENERS =
  /^--(?:(?:p2p|discovery|rpc-http|rpc-ws|graphql-http|engine-rpc|metrics|nat)-|host-(?:allow|white)list|node-private-key-file)/;

/** Besu refuses an option that is given twice, and the command line overrides its config file. Its import serves metrics too. */
const isolateBesuArgs = (args: readonly string[], work: string): string[] => [
  ...omitOptions(args, BESU_LISTENERS),
  ...['p2p', 'rpc-ws', 'graphql-http', 'metrics', 'metrics-push'].map((name) => `--${name}-enabled=false`),
  // With the node's own key, a network's only validator would make blocks.
  `--node-private-key-file=${work}/key`,
];

const buildBesuIsolationArgs = ({ host, rpc, spare }: Isolation): string[] => [
  '--discovery-enabled=false',
  '--nat-method=NONE',
  // Without a value, a switch inverts what the config file says.
  '--rpc-http-enabled=true',
  `--rpc-http-host=${host}`,
  `--rpc-http-port=${rpc}`,
  '--rpc-http-api=ETH,WEB3',
  '--rpc-http-authentication-enabled=false',
  '--rpc-http-tls-enabled=false',
  `--engine-rpc-port=${spare}`,
  '--host-allowlist=localhost,127.0.0.1',
];

const ONE_AT_A_TIME =
  'Import one file at a time. With several files, a client continues after one that fails, and blocks are missing without a warning.';
const ONE_NODE_PER_KEY = 'Never start the node while another node with the same key runs: the two can split the chain.';
const KEYS =
  'the node’s keys: nodekey (its identity, which a validator needs to sign blocks) and the keystore, which signs transactions';

const GETH_PEER_LISTS = [
  'static-nodes.json',
  'trusted-nodes.json',
  'geth/static-nodes.json',
  'geth/trusted-nodes.json',
];

const geth: ClientCommands = {
  title: 'geth',
  program: 'geth',
  reads: ['none', 'gzip'],
  environment: {},
  version: ['version', /^Version: *(\d+\.\d+\.\d+)/m],
  isolateArgs: (args) => omitOptions(args, GETH_LISTENERS),
  init: (paths) => [...buildGethArgv(paths), 'init', paths.genesis],
  importFile: (paths, file) => [...buildGethArgv(paths), 'import', file],
  isolation: LOOPBACK_P2P_CONFIG,
  withoutPeers: 'with --maxpeers 0',
  nodeKey: 'geth/nodekey',
  database: ['geth/chaindata', 'geth/lightchaindata', 'geth/triedb', 'geth/triecache'],
  ownFiles: ['geth/nodekey', 'geth/jwtsecret', 'geth/nodes', 'keystore'],
  unnamedFiles: GETH_PEER_LISTS,
  serve: (paths, isolation) => [
    ...buildGethArgv(paths),
    ...buildGethIsolationArgs(isolation),
    '--authrpc.addr',
    '127.0.0.1',
    '--authrpc.port',
    String(isolation.spare),
  ],
  hazards: [
    ONE_AT_A_TIME,
    'geth takes block 0 from `geth init`, not from the backup. If that got the wrong genesis file, the import fails with “unknown ancestor” at block 1.',
    'Never import with --nocompaction: geth then exits with status 0 even after an error.',
    'geth recognises gzip only by the file name: the name of a gzip file must end with .gz, and no other name may.',
  ],
  notInFiles: [KEYS],
  after: [
    'Copy the node’s keys and other files into the restored data directory; the nodekey belongs in geth/nodekey.',
    ONE_NODE_PER_KEY,
  ],
};

const quorum: ClientCommands = {
  ...geth,
  title: 'GoQuorum',
  environment: { PRIVATE_CONFIG: 'ignore' },
  unnamedFiles: [...GETH_PEER_LISTS, 'permissioned-nodes.json', 'disallowed-nodes.json', 'permission-config.json'],
  version: ['version', /^Quorum Version: *v?(\d+\.\d+\.\d+)/m],
  serve: (paths, isolation) => [
    ...buildGethArgv(paths),
    ...buildGethIsolationArgs(isolation),
    ...(isolation.mode === 'raft' ? buildIsolatedRaftArgs(isolation) : []),
    // The shortest block period accepts the blocks of any network. A period in the genesis takes precedence.
    ...(isolation.mode === 'import' ? ['--istanbul.blockperiod', '1'] : []),
  ],
  hazards: [
    ONE_AT_A_TIME,
    'GoQuorum skips block 0 of a file: the genesis must come from `init`, with the first validators of the network.',
    'If the chain has private transactions, restore the database of Tessera and start it first. PRIVATE_CONFIG must name its socket during the import. With PRIVATE_CONFIG=ignore the private state is not created.',
  ],
  notInFiles: [
    KEYS,
    'private payloads and the keys that decrypt them: they are in the Tessera database, and the chain contains only their hashes',
    'Raft’s state: raft-wal, raft-snap, quorum-raft-state',
    'permissioning files: static-nodes.json, permissioned-nodes.json, disallowed-nodes.json, permission-config.json',
  ],
};

const besu: ClientCommands = {
  title: 'Besu',
  program: 'besu',
  reads: ['none'],
  environment: {},
  version: ['--version', /besu\/v(\d+\.\d+\.\d+)/],
  isolateArgs: isolateBesuArgs,
  init: undefined,
  importFile: (paths, file) => [...buildBesuArgv(paths), 'blocks', 'import', '--format=RLP', `--from=${file}`],
  isolation: undefined,
  // With --max-peers=0, static peers still connect.
  withoutPeers: 'with --p2p-enabled=false',
  nodeKey: 'key',
  database: ['database', 'private', 'caches', 'DATABASE_METADATA.json', 'VERSION_METADATA.json'],
  ownFiles: ['key', 'jwt.hex', 'besu.ports', 'besu.networks'],
  unnamedFiles: ['static-nodes.json', 'permissions_config.toml'],
  serve: (paths, isolation) => [...buildBesuArgv(paths), ...buildBesuIsolationArgs(isolation)],
  hazards: [
    ONE_AT_A_TIME,
    'Besu exits with status 0 even after an error in one of several files: always check the newest block.',
    'Besu reads only uncompressed files: decompress them first.',
  ],
  notInFiles: [
    'the node’s key (the file `key` in its data path): its identity, which a validator needs to sign blocks',
    'with Besu before 25.6: private payloads of Tessera, and the state of private transactions',
    'permissioning files: static-nodes.json, permissions_config.toml, or the files that --permissions-nodes-config-file and --permissions-accounts-config-file name',
  ],
  after: [
    'Copy the node’s own key into the data path before the first start with peers. Otherwise Besu creates a new identity.',
    ONE_NODE_PER_KEY,
  ],
};

export const CLIENT_COMMANDS: Readonly<Record<Client, ClientCommands>> = { geth, quorum, besu };

/** Leaves out the hazards that every plan for this client has. A stored plan has only their texts. */
export const omitStandardHazards = (client: keyof typeof CLIENT_COMMANDS, hazards: readonly string[]): string[] =>
  hazards.filter((each) => !CLIENT_COMMANDS[client].hazards.includes(each));
