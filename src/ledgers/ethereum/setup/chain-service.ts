import { existsSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { readOrElse } from '#core/errors.ts';
import type { ComposeProject } from '#core/restore/compose-call.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { type DiscoveryContext, NodeNotFound } from '#features/setup/discover/discovery.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { type ComposeModel, type ComposeService, readComposeModel } from '../restore/compose-service.ts';
import { readRunningClient } from '../restore/running-service.ts';
import { type AnsweringNode, describeService, type ServiceSettings } from './chain-settings.ts';

const COMPOSE_FILES = ['compose.yaml', 'compose.yml', 'docker-compose.yaml', 'docker-compose.yml'];

/** Whether the path is a compose file, or a folder in which Compose finds one. */
export const isComposeProject = (path: string): boolean =>
  COMPOSE_FILES.some((name) => existsSync(join(path, name))) || (/\.ya?ml$/.test(path) && existsSync(path));

/** What the config gets from the Compose service of the own node. */
export interface ChainService extends ServiceSettings {
  readonly deployment: { readonly compose: Pick<ComposeProject, 'dir' | 'start' | 'stop'> };
}

/**
 * Finds the service that answers for the node, in the given project or else in that of the working directory. Rejects with
 * `NodeNotFound` or `DeploymentUnreadable` only for a given one.
 */
export async function discoverChainService(
  ctx: DiscoveryContext,
  node: AnsweringNode,
  given: string | undefined,
): Promise<ChainService | undefined> {
  const path = given ?? ctx.resolvePath('.');
  if (!isComposeProject(path)) return undefined;

  const isFolder = statSync(path).isDirectory();
  const dir = isFolder ? path : dirname(path);
  const call = isFolder ? 'docker compose' : `docker compose -f ${quoteShellArg(basename(path))}`;
  const project = { dir, start: `${call} up`, stop: '', postgresService: '' };

  const model = await readOrElse(
    () => readComposeModel(ctx, project),
    (failure) => {
      if (given !== undefined) throw failure;
      ctx.report({ type: 'warning', message: `the Compose project in ${dir} was not read: ${failure.message}` });
      return undefined;
    },
  );
  if (model === undefined) return undefined;

  const found = await findService(ctx, project, model, node);
  if (found === undefined) {
    const text = `no single service of the compose files in ${dir} was found to answer at ${node.url.host}`;
    const remedy = 'For a node in a container, give the address of its published port first.';
    if (given !== undefined) throw new NodeNotFound(text, remedy);
    ctx.report({ type: 'warning', message: `${text}. ${remedy}` });
    return undefined;
  }

  const [name, service] = found;
  const compose = { dir, start: `${call} up -d --no-deps ${name}`, stop: `${call} stop ${name}` };
  return { ...(await describeService(ctx, node, { project, model, name, service })), deployment: { compose } };
}

type NamedService = readonly [name: string, service: ComposeService];

const DEFAULT_RPC_PORT = '8545';

async function findService(
  ctx: DiscoveryContext,
  project: ComposeProject,
  { services }: ComposeModel,
  { client, url: { hostname, port } }: AnsweringNode,
): Promise<NamedService | undefined> {
  const all = Object.entries(services);
  const isNamed = ([name, service]: NamedService) => hostname === name || hostname === service.container_name;
  const isPublished = ([, { network_mode, ports }]: NamedService) =>
    network_mode !== 'host' && ports.some(({ published }) => published === port);

  // In the host's network, only the process shows its port.
  const listens = async ([name]: NamedService): Promise<boolean> => {
    const { values } = await readRunningClient(ctx, client, project, name);
    return (
      (values.get(client === 'besu' ? 'rpc-http-port' : 'http-port') ??
        values.get('node-httpport') ??
        DEFAULT_RPC_PORT) === port
    );
  };
  const noteUnread = ({ message }: Error): false => {
    ctx.report({ type: 'detail', message });
    return false;
  };

  let matching = all.filter((each) => isNamed(each) || isPublished(each));
  if (matching.length === 0) {
    const onHost = all.filter(([, service]) => service.network_mode === 'host');
    const answers = await mapConcurrent(onHost, (each) => readOrElse(() => listens(each), noteUnread));
    matching = onHost.filter((_, at) => answers[at]);
  }
  return matching.length === 1 ? matching[0] : undefined;
}
