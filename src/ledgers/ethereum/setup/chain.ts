import { existsSync } from 'node:fs';
import { getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { MAX_JSON_FILE_BYTES } from '#core/parsing/input-limits.ts';
import { describeJsonError, tryParseJson } from '#core/parsing/json.ts';
import {
  addSecret,
  type Discovery,
  type DiscoveryContext,
  type DiscoveryRequest,
  NodeNotFound,
} from '#features/setup/discover/discovery.ts';
import { createHttpCalls } from '#features/shared/ledgers/ledger-ports.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { getPacer } from '#io/async/pacer.ts';
import { createJsonRpcClient } from '#io/http/json-rpc.ts';
import { RpcRefused } from '#io/http/json-rpc-errors.ts';
import { readTextFile } from '#io/system/text-file.ts';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { CLIENTS, type Client, detectClientFromVersionText } from '#protocols/ethereum/clients.ts';
import { callOne } from '#protocols/ethereum/nodes/calls.ts';
import { type ChainNode, openChainNode, RPC_BODY_BYTES } from '#protocols/ethereum/nodes/chain-node.ts';
import { fetchNodeIds } from '#protocols/ethereum/nodes/node-id.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import { findGenesisDifferences } from '#protocols/ethereum/restore/genesis-check.ts';
import { LAST_PRE_POS_GETH } from '#protocols/ethereum/restore/geth-versions.ts';
import { findLiveRulesDifferingFromGenesis } from '#protocols/ethereum/restore/rules.ts';
import { listStorageHazards } from '#protocols/ethereum/restore/storage-hazards.ts';
import { describeGenesisFormError } from '#protocols/ethereum/seals/consensus.ts';
import { toRpcEndpoint } from '#protocols/schema/rpc-address.ts';
import { systemRetryTiming, withRateLimitWaits } from '#protocols/shared/retry.ts';
import { askClient, assertClientSupports } from '../restore/compatible-client.ts';
import { ClientTooNew } from '../restore/errors.ts';
import { type ChainService, discoverChainService } from './chain-service.ts';

const GENESIS = './genesis.json';

/** Docker cannot mount a folder of the service's private `/tmp`. */
const TEST_FOLDER = './restore-tests';

/**
 * Describes the Ethereum chain of these nodes. Blocks are read from the first, and a quorum must confirm them.
 * `compose`: the Compose project of the first.
 */
export async function discoverChain(
  ctx: DiscoveryContext,
  request: DiscoveryRequest,
  [first = '', ...others]: readonly string[],
  compose?: string,
): Promise<Discovery> {
  const { client, node, genesisHash, chainId } = await inspectNode(ctx, first, request.protocol);
  for (const url of others) {
    const other = await inspectNode(ctx, url, client);
    if (other.genesisHash !== genesisHash)
      throw new NodeNotFound(
        `${other.node.name} is on another chain than ${node.name}`,
        'Give the nodes of one chain.',
      );
  }
  const files = new Map<string, string>();
  const validators = [first, ...others].map((url, index) => {
    const name = `node-${index + 1}`;
    // A login, a path or a query may have a key.
    return { name, rpc: /^https?:\/\/[^/?#@]*\/?$/i.test(url) ? url : addSecret(files, `chain-${name}`, url) };
  });
  const ids = await fetchNodeIds([node], ctx.signal, ({ message }): undefined => {
    ctx.report({ type: 'warning', message: `not checked: the id of the node (${message})` });
  });
  const id = ids.get(node.name);
  const service = await discoverChainService(ctx, { client, url: new URL(first), id }, compose);
  const genesis = await chooseGenesis(ctx, request.genesis, service);
  if (genesis !== undefined) {
    await assertGenesisOfChain(ctx, genesis, node, chainId);
    files.set(GENESIS, genesis.text);

    const message = `${GENESIS} is a copy of the genesis: update it at each fork or transition.`;
    if (ctx.resolvePath(genesis.path) !== ctx.resolvePath(GENESIS)) ctx.report({ type: 'progress', message });
  }

  const args = service?.args ?? (await askStorageOptions(ctx, client));
  const restore = { ...(genesis && { genesis: GENESIS }), ...(args.length > 0 && { args }), storeState: true };
  await warnIfClientUnusable(ctx, client, service, genesis && tryParseJson(genesis.text));
  const config = { name: 'chain', protocol: 'ethereum', client, monitor: { rpc: validators[0]?.rpc } };
  return {
    protocol: 'ethereum',
    network: `chain-${genesisHash.slice(2, 10)}`,
    nodes: [
      {
        ...config,
        validators,
        restore: { ...restore, ...service?.restore },
        ...(service && { deployment: service.deployment }),
      },
    ],
    files,
    found: [
      {
        node: 'chain',
        title: `${CLIENT_COMMANDS[client].title} chain`,
        parts: [first, ...others].map((url) => new URL(url).host),
      },
    ],
    postgresVersions: [],
    testFolder: service && TEST_FOLDER,
    hasNodeFiles: service !== undefined,
    finish: async () => describeOwnFiles(service),
  };
}

function describeOwnFiles(service: ChainService | undefined): string[] {
  const { keyFile, files = [] } = service?.restore ?? {};
  const paths = keyFile === undefined ? files : [keyFile, ...files];

  const lines = [];
  if (keyFile === undefined)
    lines.push(
      'The blocks do not contain your node’s key. If node-1 is a validator, name its key file as `restore.keyFile`, or set `restore.keyKeptElsewhere: true`: docs/protocols/ethereum.md.',
    );
  if (paths.length > 0)
    lines.push(
      'Each backup stores these files of the node, encrypted. Run backups as a user who can read them:',
      ...paths.map((path) => `  ${path}`),
    );
  return lines;
}

async function warnIfClientUnusable(
  ctx: DiscoveryContext,
  client: Client,
  service: ChainService | undefined,
  genesis: unknown,
): Promise<void> {
  const { binary = CLIENT_COMMANDS[client].program, container } = service?.restore ?? {};

  try {
    const installed = await askClient(client, { binary, container }, ctx.childEnv);
    if (genesis !== undefined) await assertClientSupports(client, installed, async () => genesis);
  } catch (error) {
    const wanted = error instanceof ClientTooNew ? `geth ${LAST_PRE_POS_GETH}` : 'the client';
    const install = `Install ${wanted}, and put its path into the config as \`restore.binary\`.`;
    const remedy = service !== undefined && error instanceof LedgerholdError ? error.remedy : install;
    ctx.report({ type: 'warning', message: `Restore tests cannot run: ${getErrorMessage(error)}. ${remedy}` });
  }
}

async function askStorageOptions(ctx: DiscoveryContext, client: Client): Promise<string[]> {
  const args = client === 'besu' ? await askBesuStorage(ctx) : await askGethStorage(ctx);

  // Most geth nodes run with the defaults, and `doctor` has a note for the others.
  const mayDifferFromDefaults = client === 'besu' || args.length > 0;
  const hazards = mayDifferFromDefaults ? listStorageHazards(client, args) : [];
  for (const message of hazards) ctx.report({ type: 'warning', message });

  return args;
}

/** No call tells a node's storage format. */
async function askBesuStorage(ctx: DiscoveryContext): Promise<string[]> {
  const answer = await ctx.ask?.(
    'Besu’s storage format, BONSAI or FOREST (see DATABASE_METADATA.json in its data path): ',
  );
  const format = answer?.trim().toUpperCase() ?? '';
  return /^(?:BONSAI|FOREST|X_BONSAI_ARCHIVE)$/.test(format) ? [`--data-storage-format=${format}`] : [];
}

const GETH_STORAGE_OPTION = /(--(?:gcmode|state\.scheme|db\.engine|history\.(?:state|trienode)))[=\s]+["']?(\w+)/g;

/** The answer may be the node's whole command line. */
async function askGethStorage(ctx: DiscoveryContext): Promise<string[]> {
  const answer = await ctx.ask?.(
    'The node’s storage options, such as --gcmode=archive --state.scheme=hash (Enter if it has none): ',
  );
  return Array.from((answer ?? '').matchAll(GETH_STORAGE_OPTION), ([, option, value]) => `${option}=${value}`);
}

async function inspectNode({ signal }: DiscoveryContext, url: string, fallback: string | undefined) {
  const { host = 'the node' } = URL.parse(url.replace(/\/\/.*@/s, '//')) ?? {};
  const endpoint = toRpcEndpoint({ name: host, url });
  const http = createHttpCalls(signal, { maxBytes: RPC_BODY_BYTES }).http([endpoint.url]);
  const rpc = createJsonRpcClient({ ...endpoint, http });
  const retry = { timing: systemRetryTiming, pacer: getPacer(endpoint.url, host) };
  const askVersion = () => rpc([{ method: 'web3_clientVersion', params: [] }], signal);
  const batch = await withRateLimitWaits(retry, signal, askVersion).catch((error: unknown) => {
    if (!(error instanceof RpcRefused)) throw error;
    throw new NodeNotFound(error.message, `${error.remedy} For a Splice validator, also give its database’s address.`);
  });
  const [answer] = batch.kind === 'answers' ? batch.outcomes : [];
  const version = answer !== undefined && 'result' in answer ? String(answer.result) : '';
  // Besu's tutorials turn this call off, and only Besu says so with this code.
  const named = fallback ?? (answer !== undefined && 'error' in answer && answer.error.code === -32604 ? 'besu' : '');
  const client = detectClientFromVersionText(version) ?? CLIENTS.find((name) => name === named);
  if (client === undefined) {
    const remedy = `Name its client with --protocol: ${CLIENTS.join(', ')}. For other ledgers, give --protocol and no address.`;
    throw new NodeNotFound(`${host} does not say that it is Geth, GoQuorum or Besu`, remedy);
  }
  const node = openChainNode({ ...endpoint, ...systemRetryTiming, client, http });
  const [genesisHash = ''] = await node.fetchHashes([0], signal);
  const connection = { name: host, rpc, retry };
  // A proxy may refuse this call, and backups do not need it.
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the genesis is still compared with block 0
  const id = await callOne(connection, { method: 'eth_chainId', params: [] }, signal).catch(() => ({}));
  return { client, node, genesisHash, chainId: 'result' in id ? id.result : undefined };
}

interface GenesisFile {
  readonly path: string;
  readonly text: string;
}

const createGenesisError = (file: string, why: string): Error =>
  new UsageError(`the genesis ${file} ${why}`, 'Give the genesis file that the nodes run with: --genesis FILE.');

/** No node serves its genesis file, and a restore starts from it. */
async function chooseGenesis(
  ctx: DiscoveryContext,
  named: string | undefined,
  service: ChainService | undefined,
): Promise<GenesisFile | undefined> {
  if (named === undefined && service?.genesis !== undefined) return service.genesis;

  const file =
    named ?? (existsSync(ctx.resolvePath(GENESIS)) ? GENESIS : await ctx.ask?.('Path of the chain’s genesis file: '));
  if (file === undefined || file === '') {
    const message =
      'A restore needs the chain’s genesis file, and so do restore tests. Add `genesis: FILE` to `restore` in the config’s node.';
    ctx.report({ type: 'warning', message });
    return undefined;
  }

  const text = await readTextFile(ctx.resolvePath(file), MAX_JSON_FILE_BYTES).catch((error: unknown) => {
    throw createGenesisError(file, `cannot be read: ${getErrorMessage(error)}`);
  });
  return { path: file, text };
}

async function assertGenesisOfChain(
  ctx: DiscoveryContext,
  { path, text }: GenesisFile,
  node: ChainNode,
  chainId: unknown,
): Promise<void> {
  const createError = (why: string) => createGenesisError(path, why);

  const genesis = tryParseJson(text);
  if (genesis === undefined) throw createError(`is not valid JSON: ${describeJsonError(text)}`);
  if (typeof genesis !== 'object' || genesis === null || !('config' in genesis))
    throw createError('is not a genesis file: it has no `config`');
  const formError = describeGenesisFormError(genesis);
  if (formError !== undefined) throw createError(`is not valid: ${formError}`);
  if (!Object.keys(genesis).some((name) => name.toLowerCase() === 'gaslimit'))
    throw createError('is not complete: it has no `gasLimit`');
  // Block 0 does not depend on the chain id.
  if (findLiveRulesDifferingFromGenesis(genesis, { chainId }).length > 0)
    throw createError(`belongs to another chain: its chainId is not ${Number(chainId)}, which ${node.name} has`);
  for await (const block of node.streamBlocks(0, 0, ctx.signal)) {
    const differing = findGenesisDifferences(genesis, block, await createKeccak256());
    if (differing.length > 0)
      throw createError(`belongs to another chain: ${differing.join(', ')} differ from block 0`);
  }
}
