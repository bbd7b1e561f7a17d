import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { startThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { RUN_SCRIPT } from '#protocols/canton/import/script.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';
import type { OwnerKey } from '#test/support/sets/owner-keys.ts';
import { formatStorage } from '../campaign/canton-config.ts';
import { startConsole } from '../campaign/console.ts';

export const SCRIPT = fileURLToPath(new URL('console.canton', import.meta.url));

/** `bank` moves to `heir`, and `shop` is their counterparty. */
const PARTICIPANTS = ['bank', 'heir', 'shop'] as const;
export type Participant = (typeof PARTICIPANTS)[number];
const NODES = ['sequencer', 'mediator', ...PARTICIPANTS] as const;

/** Each node has two ports of 127.0.0.1 from this one on. */
const FIRST_PORT = 10500;
const RECONCILIATION_SECONDS = 10;

export interface Contract {
  readonly id: string;
  readonly template: string;
  readonly stakeholders: readonly string[];
}

export interface Network extends AsyncDisposable {
  /** Runs a command of `console.canton`. Commands may overlap. */
  ask(command: string): Promise<string>;
  /** Runs a command that answers with a hash, and finishes it with the key's signature. */
  askSigned(command: string, key: OwnerKey | undefined): Promise<string>;
  listContracts(node: Participant): Promise<Contract[]>;
  getUrl(node: Participant): string;
  /** Runs the printed command in a folder. */
  runImport(folder: string, killAfter?: Kill): Promise<{ readonly exit: number | null; readonly output: string }>;
}

/** A console is killed after a line that matches, or when the promise resolves. */
type Kill = RegExp | Promise<unknown>;

const formatApis = (node: (typeof NODES)[number], api: string): string =>
  ['admin-api', api]
    .filter((name) => name !== '')
    .map((name, index) => `${name} { address = "127.0.0.1", port = ${FIRST_PORT + 2 * NODES.indexOf(node) + index} }`)
    .join(', ');

function formatConfig(formatLogin: (database: string) => string): string {
  const formatNode = (node: (typeof NODES)[number], api: string) =>
    `storage ${formatStorage(formatLogin(node))}, ${formatApis(node, api)}`;
  return [
    'canton.features { enable-preview-commands = yes, enable-testing-commands = yes, enable-repair-commands = yes }',
    // The disabled participant shares its process with the others.
    'canton.parameters.exit-on-fatal-failures = false',
    'canton.parameters.enable-key-download = true',
    `canton.sequencers.sequencer { ${formatNode('sequencer', 'public-api')}, sequencer.type = BFT }`,
    `canton.mediators.mediator { ${formatNode('mediator', '')} }`,
    ...PARTICIPANTS.map(
      (node) => `canton.participants.${node} { ${formatNode(node, 'ledger-api')}, http-ledger-api.enabled = false }`,
    ),
    'canton.participants.heir.init.identity.type = manual',
  ].join('\n');
}

/** Starts a synchronizer with `bank` and `shop`, in one process. */
export async function foundNetwork(program: string, folder: string): Promise<Network> {
  await using stack = new AsyncDisposableStack();
  const server = stack.adopt(await startThrowawayPostgres(), (each) => each.stop());
  const client = await connectPostgres(server.url('postgres'));
  for (const node of NODES) await client.query(`CREATE DATABASE ${node}`);
  await client.end();

  const formatLogin = (database: string) =>
    `portNumber = ${server.port}, databaseName = ${database}, user = postgres, password = "${server.password}"`;
  const remoteConfig = join(folder, 'remote.conf');
  await writeFile(join(folder, 'nodes.conf'), formatConfig(formatLogin));
  await writeFile(remoteConfig, `canton.remote-participants.participant { ${formatApis('heir', 'ledger-api')} }`);
  const { ask } = stack.adopt(startConsole(program, join(folder, 'nodes.conf'), folder, SCRIPT), (each) => each.kill());

  for (const node of ['sequencer', 'mediator', 'bank', 'shop']) await ask(`start ${node}`);
  await ask(`found ${RECONCILIATION_SECONDS}`);
  for (const node of ['bank', 'shop']) await ask(`join ${node}`);

  const running = stack.move();
  return {
    ...createCommands(ask, program, remoteConfig),
    getUrl: (node) => server.url(node),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}

/** `remoteConfig` is the file with which a console reaches `heir`. */
export function createCommands(
  ask: Network['ask'],
  program: string,
  remoteConfig: string,
): Pick<Network, 'ask' | 'askSigned' | 'listContracts' | 'runImport'> {
  return {
    ask,
    async askSigned(command, key) {
      const hash = await ask(command);
      return key === undefined ? hash : ask(`signed ${hash} ${key.curve} ${key.der.toString('hex')} ${key.sign(hash)}`);
    },
    listContracts: async (node) => (await ask(`contracts ${node}`)).split(' ').filter(Boolean).map(parseContract),
    runImport(cwd, killAfter) {
      const [, ...args] = RUN_SCRIPT.split(' ').map((word) => (word === 'REMOTE.conf' ? remoteConfig : word));
      return runConsole(program, args, cwd, killAfter);
    },
  };
}

function parseContract(text: string): Contract {
  const [id = '', template = '', ...stakeholders] = text.split(',');
  return { id, template, stakeholders };
}

async function runConsole(program: string, args: readonly string[], cwd: string, killAfter: Kill | undefined) {
  const child = spawn(program, args, { cwd, stdio: ['ignore', 'pipe', 'pipe'] });
  const kill = () => child.kill('SIGKILL');
  if (killAfter instanceof Promise) killAfter.then(kill, kill);

  let output = '';
  for (const input of [child.stdout, child.stderr]) {
    createInterface({ input }).on('line', (line) => {
      output += `${line}\n`;
      if (killAfter instanceof RegExp && killAfter.test(line)) kill();
    });
  }
  await once(child, 'close');
  return { exit: child.exitCode, output };
}
