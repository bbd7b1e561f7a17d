import type { EthereumNode } from '#config/nodes.ts';
import { tryRead } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import type { ClientContainer } from '#core/restore/client-container.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { type Asker, askShell, DeploymentUnreadable } from '#features/restore/deployment/deployment.ts';
import { resolveDeployment } from '#features/restore/deployment/open.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import { readGenesisJson } from '#features/verify/genesis.ts';
import { memoize } from '#io/async/memoize.ts';
import { resolveLinks } from '#io/system/links.ts';
import { buildDockerRun } from '#protocols/ethereum/restore/docker-run.ts';
import { type Mounts, toHostPath } from '#protocols/ethereum/restore/mounts.ts';
import { compareBesuRules } from '#protocols/ethereum/restore/rules.ts';
import {
  getBesuDefaults,
  isImportedFromConfigFile,
  listStorageDifferences,
  readImportSettings,
  readStorageSettings,
  type StorageDifference,
} from '#protocols/ethereum/restore/storage-settings.ts';
import { compareImages, type NodeDifference } from './compare-images.ts';
import { askClient } from './compatible-client.ts';
import {
  getServiceImage,
  locateServicePath,
  readComposeModel,
  readServiceMounts,
  type ServiceMounts,
} from './compose-service.ts';
import { askContainerUser } from './container.ts';
import { readImageDefaults } from './image-defaults.ts';
import { compareDatadirs } from './mounted-datadir.ts';
import { type RunningClient, readRunningClient } from './running-service.ts';
import { describeClient, type ServiceClient, tryReadHostFile } from './service-client.ts';
import { locateServiceFiles, type ServiceFiles } from './service-files.ts';
import { resolveProgram } from './settings.ts';

export interface NodeComparison {
  /** Why the data that this config restores would not suit the node. */
  readonly differences: readonly NodeDifference[];
  /** What could not be compared, and why. */
  readonly unchecked: readonly NodeDifference[];
  /** Undefined if the node was not seen. */
  readonly files: ServiceFiles | undefined;
  /** Those of the node's service. Undefined if the node was not seen. */
  readonly mounts: Mounts | undefined;
}

interface Compared extends Asker {
  readonly loaded: LoadedConfig;
  readonly node: EthereumNode;
  readonly container: ClientContainer;
  readonly running: RunningClient;
  /** The node's image, which an upgrade may have made another than that of `container`. */
  readonly serviceImage: string;
  /** Starts the client of an image, once. */
  readonly askVersion: (image: string) => Promise<string | undefined>;
}

/** Compares the config with the process of the node. Undefined if the client does not run in a container. */
export async function compareWithRunningNode(
  loaded: LoadedConfig,
  asker: Asker,
  node: EthereumNode,
): Promise<NodeComparison | undefined> {
  const { client, restore, deployment } = node;
  const { binary, container } = resolveProgram(client, restore, loaded.path);
  if (container === undefined) return undefined;

  const seen = await tryRead(() => readService(loaded, asker, { client, deployment }, container.service));
  if (seen.failure !== undefined) {
    const text = `the config was not compared with the running node: ${seen.failure.message}`;
    return { differences: [], unchecked: [{ text, remedy: seen.failure.remedy }], files: undefined, mounts: undefined };
  }

  const { running, volumes, serviceImage } = seen.value;
  const { childEnv, signal } = asker;
  const askVersion = memoize(async (image: string) => {
    const program = image === serviceImage ? (running.program ?? binary) : binary;
    return (await askClient(client, { binary: program, container: { image } }, childEnv)).version;
  });
  const compared = { childEnv, signal, loaded, node, container, running, serviceImage, askVersion };
  const compareDatadir = async (): Promise<NodeDifference[]> => {
    if (restore?.datadir === undefined) return [];
    if (running.datadir === undefined) throw createUnreadError(running);

    const question = {
      client,
      service: container.service,
      datadir: loaded.path(restore.datadir),
      program: running.program,
    };
    return [compareDatadirs(question, volumes, running.datadir) ?? []].flat();
  };
  const parts = {
    'data directory': compareDatadir,
    version: () => compareImages({ client, image: container.image, serviceImage, askVersion }),
    'storage options': () => compareStorage(compared),
    'folder for old blocks': async () => compareAncientFolder(compared, volumes),
    user: () => compareUser(compared),
    genesis: () => compareGenesis(compared),
  };

  const differences: NodeDifference[] = [];
  const unreadParts = new Map<string, { readonly parts: string[]; readonly remedy: string }>();
  for (const [part, compare] of Object.entries(parts)) {
    const read = await tryRead(compare);
    if (read.failure === undefined) differences.push(...read.value);
    else {
      const { message, remedy } = read.failure;
      unreadParts.set(message, { parts: [...(unreadParts.get(message)?.parts ?? []), part], remedy });
    }
  }

  const unchecked = Array.from(unreadParts, ([cause, { parts, remedy }]) => ({
    text: `the config was not compared with the running node’s ${parts.join(' and ')}: ${cause}`,
    remedy,
  }));
  return { differences, unchecked, files: locateServiceFiles(client, running, volumes), mounts: volumes.mounts };
}

async function readService(
  loaded: LoadedConfig,
  asker: Asker,
  { client, deployment }: Pick<EthereumNode, 'client' | 'deployment'>,
  name: string | undefined,
) {
  const { compose: project } = resolveDeployment(loaded, deployment);
  const remedy =
    'Name the node’s Compose project as `deployment.compose`, and its service as `restore.container.service`.';
  if (project === undefined || name === undefined) throw new DeploymentUnreadable('its service is not known', remedy);

  const model = await readComposeModel(asker, project, name);
  const service = model.services[name];
  if (service === undefined) throw new DeploymentUnreadable(`the compose files have no service ${name}`, remedy);

  return {
    running: await readRunningClient(asker, client, project, name),
    volumes: await readServiceMounts(asker, model, service),
    serviceImage: getServiceImage(model, name),
  };
}

const createUnreadError = ({ unread = 'its options name no data directory' }: Pick<ServiceClient, 'unread'>): Error =>
  new DeploymentUnreadable(unread, 'Compare `restore` in the config with the node’s options yourself.');

async function compareStorage(compared: Compared): Promise<NodeDifference[]> {
  const { node, container, running, serviceImage, askVersion } = compared;
  const { client } = node;

  const imported = await describeImport(compared);
  let ofNode = readStorageSettings(client, running, running.configText);
  let ofImport = readImportSettings(client, imported, imported.configText);

  // Besu's default depends on its version. To ask takes a start of Java, which equal sides do not need.
  const isAlike = ofNode.size === ofImport.size && serviceImage === container.image;
  if (client === 'besu' && !isAlike) {
    if (ofNode.size === 0 && running.unread === undefined) ofNode = getBesuDefaults(await askVersion(serviceImage));
    if (ofImport.size === 0 && imported.unread === undefined)
      ofImport = getBesuDefaults(await askVersion(container.image));
  }

  const needsDefault = ofNode.has('--state.scheme') && !ofImport.has('--state.scheme');
  const version = needsDefault ? await askVersion(container.image) : undefined;

  // A file that cannot be read may set what its side seems to lack.
  const certain = listStorageDifferences(ofNode, ofImport, version)
    .filter((each) => running.unread === undefined || each.ofNode !== undefined)
    .filter(
      (each) => imported.unread === undefined || each.ofImport !== undefined || !isImportedFromConfigFile(each.flag),
    );
  if (certain.length > 0) return certain.map(describeStorageDifference);

  if (running.unread !== undefined) throw createUnreadError(running);
  if (imported.unread !== undefined) throw createUnreadError({ unread: `for an import, ${imported.unread}` });
  return [];
}

/** The options of an import. It also gets the variables and the files of its image. */
async function describeImport({ node, container, childEnv, signal }: Compared): Promise<ServiceClient> {
  const { image, mounts = {} } = container;
  const { environment, workingFolder } = await readImageDefaults({ childEnv, signal }, image);

  const readFile = async (path: string) => {
    const onHost = toHostPath(mounts, path);
    if (onHost !== undefined) return tryReadHostFile(onHost);

    const command = buildDockerRun({ image }, ['cat', path]).map((word) => quoteShellArg(word));
    const { isOk, output } = await askShell({ childEnv, signal }, command.join(' '));
    return isOk ? output : undefined;
  };

  return describeClient(node.client, {
    args: node.restore?.args ?? [],
    environment: { ...environment, ...childEnv },
    workingFolder,
    defaultDatadir: undefined,
    readFile,
  });
}

function describeStorageDifference({ flag, ofNode, ofImport }: StorageDifference): NodeDifference {
  const describe = (value: string | undefined) => (value === undefined ? `without ${flag}` : `with ${flag}=${value}`);
  const text = `the node runs ${describe(ofNode)}, and a restore would build its database ${describe(ofImport)}`;

  if (ofNode === undefined) return { text, remedy: `Remove ${flag} from \`restore.args\`.` };
  return { text, remedy: `Write ${flag}=${ofNode} in \`restore.args\`.` };
}

/** A restore test leaves this folder out, and a recovery finds it by the config's own list of mounts. */
function compareAncientFolder({ node, container, running }: Compared, volumes: ServiceMounts): NodeDifference[] {
  const folder = readStorageSettings(node.client, running, running.configText).get('--datadir.ancient');
  const ofNode = folder?.startsWith('/') === true ? locateServicePath(volumes, folder) : undefined;
  if (folder === undefined || ofNode === undefined) return [];

  const ofImport = toHostPath(container.mounts ?? {}, folder);
  if (ofImport !== undefined && resolveLinks(ofImport) === resolveLinks(ofNode)) return [];

  const text = `the node keeps its old blocks in ${ofNode}, and a restore would not put them there`;
  return [{ text, remedy: `Write \`${folder}: ${ofNode}\` in \`restore.container.mounts\`.` }];
}

async function compareUser({ container, running, childEnv }: Compared): Promise<NodeDifference[]> {
  const uid = Number.parseInt(running.user, 10);
  if (uid === 0) return [];

  const owner = await askContainerUser(container, childEnv);
  if (owner.uid === uid) return [];

  const text = `the node runs as user ${uid}, and a restore would give its files to user ${owner.uid}`;
  return [{ text, remedy: `Set \`restore.container.user: "${running.user}"\`.` }];
}

/** Only Besu reads its genesis at each start. Other checks compare block 0, which the rules do not change. */
async function compareGenesis({ loaded, node, running }: Compared): Promise<NodeDifference[]> {
  const named = node.restore?.genesis;
  const file = running.values.get('genesis-file');
  if (named === undefined || file === undefined) return [];

  const ofNode = tryParseJson((await running.readFile(running.resolve(file))) ?? '');
  if (ofNode === undefined)
    throw new DeploymentUnreadable(`${file} cannot be read as JSON`, `Compare that file with ${named} yourself.`);

  const own = await readGenesisJson(loaded.path(named), named);
  const { differing, hasOtherTransitions } = compareBesuRules(own, ofNode);
  const remedy = `Copy the node’s genesis to ${named}, and run \`ledgerhold backup\`.`;

  if (differing.length > 0) {
    const text = `the node runs with the genesis ${file}, which differs from ${named} in ${differing.join(', ')}`;
    return [{ text, remedy }];
  }
  if (!hasOtherTransitions) return [];

  // A corrected genesis differs in this way until the node has switched to it.
  throw new DeploymentUnreadable(
    `${file} and ${named} end in the same rules, but by other transitions`,
    `If ${named} is a corrected genesis, give it to the node. Otherwise: ${remedy}`,
  );
}
