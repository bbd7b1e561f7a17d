import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createStopwatch, type Stopwatch } from '#test/stories/campaign/stopwatch.ts';
import { createDatabaseHost, type DatabaseHost, type HostedServer } from '#test/support/postgres/database-host.ts';
import { PARTICIPANTS } from '../canton-config.ts';
import { type CantonConsole, startConsole } from '../console.ts';
import { createDatabase, dumpDatabase, loadDatabase } from '../database-server.ts';
import { CANTON, SAVED_NETWORKS } from '../founding.ts';
import {
  formatConfig,
  getPorts,
  isSequencer,
  listDatabases,
  MEMBERS,
  NODES,
  type NodeName,
  SEQUENCERS,
} from './config.ts';

/** A synchronizer with four sequencers, each on a server of its own, and its members on a fifth. */
export interface Network extends AsyncDisposable {
  readonly host: DatabaseHost;
  getServer(name: NodeName): HostedServer;
  /** Measures `start`, `stop`, and the participants' connections. */
  readonly starts: Stopwatch;
  /** Nodes that run are left alone. A participant starts without connecting. */
  start(names: readonly NodeName[]): Promise<void>;
  stop(names: readonly NodeName[]): Promise<void>;
  /** Moves these nodes into a process of their own, and resolves to what ends that process with `SIGKILL`. */
  isolate(names: readonly NodeName[]): Promise<() => Promise<void>>;
  /** Runs a command of `console.canton` in the participants' process. */
  ask(command: string): Promise<string>;
  /** Repeats a command while Canton rejects it. */
  insist(command: () => string): Promise<string>;
}

/** Canton rejects commands for some minutes after a sequencer has returned. */
const INSIST_MS = 10 * 60_000;

export async function createNetwork(): Promise<Network> {
  await using stack = new AsyncDisposableStack();
  const host = stack.use(await createDatabaseHost());
  const members = await host.addServer('members');
  const servers = new Map<NodeName, HostedServer>();
  for (const name of SEQUENCERS) servers.set(name, await host.addServer(name));

  const getServer = (name: NodeName): HostedServer => servers.get(name) ?? members;
  const configFile = join(host.folder, 'sequencers.conf');
  await writeFile(
    configFile,
    formatConfig((name) => getServer(name).login),
  );

  const network = { host, getServer, ...stack.use(openProcesses(configFile, host.folder)) };
  await found(network);

  const owned = stack.move();
  return { ...network, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

/** A node starts in the main process, which stays warm as long as any node survives. */
function openProcesses(configFile: string, folder: string): Omit<Network, 'host' | 'getServer'> {
  const processes = new Set<CantonConsole>();
  const places = new Map<NodeName, CantonConsole>();
  const starts = createStopwatch();
  let main: Promise<CantonConsole> | undefined;

  async function spawn(): Promise<CantonConsole> {
    const canton = startConsole(CANTON ?? '', configFile, await mkdtemp(join(folder, 'canton-')));
    processes.add(canton);
    return canton;
  }
  const getMain = () => (main ??= spawn());
  const ask = async (command: string) => (await getMain()).ask(command);

  async function startIn(canton: CantonConsole, names: readonly NodeName[]): Promise<void> {
    const start = async (name: NodeName) => {
      places.set(name, canton);
      await canton.ask(`start ${name}`);
    };
    const stopped = names.filter((name) => !places.has(name));
    await Promise.all(stopped.filter(isSequencer).map(start));
    await Promise.all(stopped.filter((name) => !isSequencer(name)).map(start));
  }

  async function stop(names: readonly NodeName[]): Promise<void> {
    for (const name of names.toReversed()) {
      await places.get(name)?.ask(`stop ${name}`);
      places.delete(name);
    }
  }

  async function kill(canton: CantonConsole): Promise<void> {
    await canton.kill();
    processes.delete(canton);
    for (const [name, place] of places) if (place === canton) places.delete(name);
    if (canton === (await main)) main = undefined;
  }

  return {
    starts,
    start: (names) => starts.measure(async () => startIn(await getMain(), names)),
    stop: (names) => starts.measure(() => stop(names)),
    async isolate(names) {
      if (names.length === NODES.length) return async () => kill(await getMain());

      const doomed = await spawn();
      await doomed.ask(`stop ${names[0]}`);
      // One at a time, so that the others stay a quorum.
      for (const name of names) {
        await stop([name]);
        await startIn(doomed, [name]);
      }
      return () => kill(doomed);
    },
    ask,
    async insist(command) {
      for (const end = performance.now() + INSIST_MS; ; await sleep(1000)) {
        try {
          return await ask(command());
        } catch (error) {
          if (performance.now() > end) throw error;
        }
      }
    },
    async [Symbol.asyncDispose]() {
      for (const canton of processes) await kill(canton);
    },
  };
}

async function connectParticipants(network: Network): Promise<void> {
  await Promise.all(PARTICIPANTS.map((name) => network.insist(() => `reconnect ${name}`)));
}

const listAllDatabases = ({ getServer }: Network) =>
  NODES.flatMap((name) => listDatabases(name).map((database) => ({ server: getServer(name), database })));

async function found(network: Network): Promise<void> {
  const { ask, insist } = network;
  const databases = listAllDatabases(network);
  for (const { server, database } of databases) await createDatabase(server, database);

  const saved = SAVED_NETWORKS && join(SAVED_NETWORKS, 'four-sequencers');
  if (saved && existsSync(saved)) {
    for (const { server, database } of databases) await loadDatabase(server, database, join(saved, database));
  } else {
    await network.start(NODES);
    await ask(`found mediator ${SEQUENCERS.join(' ')}`);
    for (const name of PARTICIPANTS) await insist(() => `join ${name} ${SEQUENCERS.join(' ')}`);
    for (const name of PARTICIPANTS) await insist(() => `party ${name} user 90`);
    if (saved) await save(network, saved);
  }

  await network.start(NODES);
  await connectParticipants(network);
}

/** Stops the nodes, so that the dumps are of one moment. */
async function save(network: Network, folder: string): Promise<void> {
  await network.stop(MEMBERS);
  await Promise.all(SEQUENCERS.map((name) => network.stop([name])));

  await mkdir(dirname(folder), { recursive: true });
  const partial = await mkdtemp(`${folder}-`);
  for (const { server, database } of listAllDatabases(network))
    await dumpDatabase(server, database, join(partial, database));
  await rename(partial, folder);
}

/** Before a round, this stands for the operator's monitoring. During a recovery, only Ledgerhold restarts a node. */
export async function restartCrashedSequencers(network: Network): Promise<void> {
  for (const name of SEQUENCERS) {
    const { status } = await fetch(`http://127.0.0.1:${getPorts(name).health}/health`);
    if (status === 200) continue;

    await network.stop([name]);
    await network.start([name]);
  }
}
