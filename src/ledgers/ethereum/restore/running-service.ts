import { posix } from 'node:path';
import { type ComposeProject, formatCompose } from '#core/restore/compose-call.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import {
  type Answer,
  type Asker,
  askShell,
  DeploymentUnreadable,
  requireOutput,
} from '#features/restore/deployment/deployment.ts';
import type { Client } from '#protocols/ethereum/clients.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import {
  type ClientProcess,
  decodeWords,
  findClientProcesses,
  LIST_PROCESSES_SCRIPT,
  parseProcessList,
} from '#protocols/ethereum/restore/client-process.ts';
import { parseVariables } from './image-defaults.ts';
import { describeClient, type ServiceClient } from './service-client.ts';

// Asks the process of a running node. The questions run in its container, so they need access only to Docker.

export interface RunningClient extends ServiceClient {
  /** As UID:GID. */
  readonly user: string;
  /** The path of the client's program in the container. Undefined if it is not known. */
  readonly program: string | undefined;
}

const REMEDY = 'Start the node, and run this on its machine, as a user who may use Docker.';

/** Rejects with `DeploymentUnreadable` unless exactly one node is seen to run in the service. */
export async function readRunningClient(
  ctx: Asker,
  client: Client,
  project: ComposeProject,
  service: string,
): Promise<RunningClient> {
  const execute = (options: readonly string[], ...argv: string[]): Promise<Answer> => {
    const words = ['exec', '-T', ...options, service, ...argv].map((word) => quoteShellArg(word));
    return askShell(ctx, formatCompose(project, words.join(' ')), project.dir);
  };
  const getOutput = (answer: Answer) => requireOutput(answer, `the service ${service}`, REMEDY);

  const listed = parseProcessList(getOutput(await execute([], 'sh', '-c', LIST_PROCESSES_SCRIPT)));
  const [process, another] = findClientProcesses(client, listed);
  if (process === undefined || another !== undefined) {
    const count = process === undefined ? 'no process' : 'more than one process';
    throw new DeploymentUnreadable(`the service ${service} shows ${count} of ${CLIENT_COMMANDS[client].title}`, REMEDY);
  }

  // In a container, not even root may read these of another user's process.
  const asClient = [`--user=${process.user}`];
  const script = `cd /proc/${process.pid} && readlink cwd && readlink exe && base64 environ`;
  const [workingFolder = '/', executable, ...encoded] = getOutput(await execute(asClient, 'sh', '-c', script)).split(
    '\n',
  );
  const environment = parseVariables(decodeWords(encoded.join('')));

  const readFile = async (path: string) => {
    const { isOk, output } = await execute(asClient, 'cat', path);
    return isOk ? output : undefined;
  };
  const defaultDatadir = getDefaultDatadir(client, process, workingFolder, environment['HOME']);
  const described = await describeClient(client, {
    args: process.args,
    environment,
    workingFolder,
    defaultDatadir,
    readFile,
  });

  const besu = process.besuHome && posix.resolve(workingFolder, process.besuHome, 'bin/besu');
  return { ...described, user: process.user, program: client === 'besu' ? besu : executable };
}

/** With these options, geth uses a folder of that network, or none. */
const NAMED_NETWORK = /^--?(?:dev|sepolia|holesky|hoodi|goerli|rinkeby|ropsten)(?:=|$)/;

function getDefaultDatadir(
  client: Client,
  { args, besuHome }: ClientProcess,
  workingFolder: string,
  home: string | undefined,
): string | undefined {
  if (client === 'besu') return besuHome ?? workingFolder;

  const isKnown = home !== undefined && !args.some((arg) => NAMED_NETWORK.test(arg));
  return isKnown ? posix.join(home, '.ethereum') : undefined;
}
