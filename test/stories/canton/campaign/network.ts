import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pollUntilDefined } from '#test/support/processes.ts';
import { createStopwatch, type Stopwatch } from '../../campaign/stopwatch.ts';
import {
  formatLiveConfig,
  getNodeName,
  getPorts,
  isParticipant,
  type NetworkPlan,
  NODE_ROLES,
  type NodeRole,
  PARTICIPANTS,
  type Participant,
  type Role,
  type Serial,
} from './canton-config.ts';
import { type CantonConsole, startConsole } from './console.ts';
import { createDatabase, type DatabaseServer } from './database-server.ts';
import { type OrdererRows, readOrdererRows } from './orderer-rows.ts';

/** For a ping, a contract or a new party. A working network needs a few seconds, also on a busy machine. */
const REQUEST_SECONDS = 90;

/** Time for the successor's nodes to initialize, between the announcement and the upgrade. */
const UPGRADE_NOTICE_SECONDS = 45;

/** A Canton network in one process. After `upgrade`, the sequencer, the orderer and the mediator are the successor's. */
export interface Network<Server extends DatabaseServer = DatabaseServer> extends AsyncDisposable {
  readonly plan: NetworkPlan;
  /** The roles that have a database. */
  readonly roles: readonly Role[];
  /** Measures `start` and `connect`. */
  readonly starts: Stopwatch;
  /** Runs a command of `console.canton`. */
  ask(command: string): Promise<string>;
  /** The name of a role's node, and of its database. */
  getName(role: Role): string;
  getServer(role: Role): Server;
  /** Takes effect when the process starts again. */
  replaceServers(replace: (server: Server) => Server): void;
  /** Takes another `bin/canton`, when the process starts again. */
  install(program: string): void;
  getHealthUrl(role: NodeRole): string;
  /** A participant starts without connecting. Nodes that run are left alone. */
  start(roles: readonly NodeRole[]): Promise<void>;
  /** Bootstraps the synchronizer on the started nodes, and gives each participant its connection. */
  bootstrap(): Promise<void>;
  /** Stops the nodes in order, and keeps their process. */
  stop(): Promise<void>;
  /** Ends all nodes at once, with `SIGKILL`. */
  kill(): Promise<void>;
  connect(): Promise<void>;
  /** From one participant to the other. */
  ping(): Promise<void>;
  /** Gives each participant the party that its contracts have. */
  addUsers(): Promise<void>;
  addParty(): Promise<void>;
  /** Creates a contract that both participants have. */
  createContract(label: string): Promise<void>;
  archiveContract(label: string): Promise<void>;
  /** The labels of the active contracts, sorted. */
  listContracts(participant: Participant): Promise<string[]>;
  /** The synchronizer's parties as a participant knows them, sorted. */
  listParties(participant: Participant): Promise<string[]>;
  /** Requests a time proof, which takes one block. */
  tick(): Promise<void>;
  /** Prunes the sequencer at its `safePruningTimestamp`. */
  prune(): Promise<void>;
  readRows(): Promise<OrdererRows>;
  /** A logical synchronizer upgrade. Resolves when the participants have moved, and the old nodes have stopped. */
  upgrade(): Promise<void>;
}

export interface NetworkSetting<Server> {
  /** The `bin/canton` of Canton 3.5 or later. */
  readonly program: string;
  /** An existing folder for the config and the log. */
  readonly folder: string;
  readonly getServer: (role: Role) => Server;
}

/** No node runs yet, and no database exists. */
export function openNetwork<Server extends DatabaseServer>(
  plan: NetworkPlan,
  { program, folder, getServer }: NetworkSetting<Server>,
): Network<Server> {
  const hasOwnOrderer = plan.ordererDatabase === 'own';
  const roles: readonly Role[] = hasOwnOrderer ? [...NODE_ROLES, 'cantonbft'] : NODE_ROLES;
  const starts = createStopwatch();
  let findServer = getServer;
  let installed = program;
  let canton: CantonConsole | undefined;
  let serial: Serial = 0;
  let parties = 0;

  const getName = (role: Role, of: Serial = serial) => getNodeName(role, of);
  const toDatabase = (role: Role) => () => findServer(role).connect(getName(role));
  const participant = getName('participant');
  const counterparty = getName('counterparty');

  const ask = async (command: string): Promise<string> => {
    if (canton === undefined) throw new Error(`"${command}" found no process`);
    return canton.ask(command);
  };
  const run = async (command: string) => void (await ask(command));
  const list = async (command: string) => (await ask(command)).split(' ').toSorted();

  async function start(wanted: readonly NodeRole[], of: Serial = serial): Promise<void> {
    if (canton === undefined) {
      const configFile = join(folder, 'live.conf');
      await writeFile(
        configFile,
        formatLiveConfig(plan, (role) => findServer(role).login),
      );
      canton = startConsole(installed, configFile, folder);
    }
    for (const role of NODE_ROLES) if (wanted.includes(role)) await run(`start ${getName(role, of)}`);
  }

  async function bootstrap(): Promise<void> {
    await run(`found ${getName('mediator')} ${getName('sequencer')}`);
    for (const role of PARTICIPANTS) await run(`join ${getName(role)} ${getName('sequencer')}`);
  }

  async function kill(): Promise<void> {
    const killed = canton;
    canton = undefined;
    await killed?.kill();
  }

  async function upgrade(): Promise<void> {
    const replaced = ['sequencer', 'mediator'] as const;
    for (const role of roles) if (!isParticipant(role)) await createDatabase(findServer(role), getName(role, 1));
    await start(replaced, 1);
    for (const role of replaced) await run(`identity ${getName(role, 0)} ${getName(role, 1)}`);

    const successors = replaced.map((role) => getName(role, 1)).join(' ');
    await run(`announce ${getName('sequencer', 0)} ${successors} ${UPGRADE_NOTICE_SECONDS}`);
    for (const name of [participant, counterparty]) {
      const hasMoved = async () => (await ask(`serials ${name}`)) === '1' || undefined;
      await pollUntilDefined(hasMoved, `the upgrade of ${name}`, 1000);
    }

    for (const role of replaced.toReversed()) await run(`stop ${getName(role)}`);
    serial = 1;
  }

  return {
    plan,
    roles,
    starts,
    ask,
    getName,
    getServer: (role) => findServer(role),
    replaceServers(replace) {
      const findEarlier = findServer;
      findServer = (role) => replace(findEarlier(role));
    },
    install(other) {
      installed = other;
    },
    getHealthUrl: (role) => `http://127.0.0.1:${getPorts(role, serial).health}/health`,
    start: (wanted) => starts.measure(() => start(wanted)),
    bootstrap,
    async stop() {
      for (const role of NODE_ROLES.toReversed()) await run(`stop ${getName(role)}`);
    },
    kill,
    async connect() {
      for (const name of [participant, counterparty]) await starts.measure(() => run(`reconnect ${name}`));
    },
    ping: () => run(`ping ${participant} ${counterparty} ${REQUEST_SECONDS}`),
    async addUsers() {
      await Promise.all(PARTICIPANTS.map((role) => run(`party ${getName(role)} user ${REQUEST_SECONDS}`)));
    },
    addParty() {
      parties += 1;
      return run(`party ${participant} party-${parties} ${REQUEST_SECONDS}`);
    },
    createContract: (label) => run(`create ${participant} ${counterparty} ${label}`),
    archiveContract: (label) => run(`archive ${participant} ${label}`),
    listContracts: (role) => list(`contracts ${getName(role)}`),
    listParties: (role) => list(`parties ${getName(role)}`),
    tick: () => run(`tick ${participant}`),
    prune: () => run(`prune ${getName('sequencer')}`),
    readRows: () => readOrdererRows(toDatabase('sequencer'), hasOwnOrderer ? toDatabase('cantonbft') : undefined),
    upgrade,
    [Symbol.asyncDispose]: kill,
  };
}
