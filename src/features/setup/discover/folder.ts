import { existsSync, globSync } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import * as z from 'zod';
import { readOrElse } from '#core/errors.ts';
import { formatCopyRemedy } from '#core/sets/ledger-copies.ts';
import { formatCount } from '#core/text/format-count.ts';
import { RpcRefused } from '#io/http/json-rpc-errors.ts';
import { readSettingsIfPresent } from '#ledgers/lightning/replication/plugin/settings.ts';
import { formatLightningdArgsSuffix, listFolderArgs } from '#ledgers/lightning/replication/use-cases/local-node.ts';
import { setUpPlugin } from '#ledgers/lightning/replication/use-cases/setup.ts';
import { NodeInfo } from '#protocols/lightning/captures.ts';
import { readOptions, toCommandLine } from '#protocols/lightning/options.ts';
import { createLightningRpc } from '#protocols/lightning/rpc.ts';
import { CONF_FILES, readOption, readRpcUser } from '#protocols/multichain/conf.ts';
import { readChainCopy } from '#protocols/multichain/health/copies.ts';
import { OUTSIDE_PARTS } from '#protocols/multichain/multichain.ts';
import { createWalletRpc } from '#protocols/multichain/rpc.ts';
import { listWalletAddresses } from '#protocols/multichain/wallet.ts';
import { type NodeFiles, readNodeFiles } from '#protocols/shared/node-files.ts';
import { createHttpCalls } from '../../shared/ledgers/ledger-ports.ts';
import { refuseOptions, UsageError } from '../../shared/usage-error.ts';
import { addSecret, type Discovery, type DiscoveryContext, type DiscoveryRequest, NodeNotFound } from './discovery.ts';

const MARKS = { multichain: 'params.dat', lightning: 'hsm_secret' };

export const hasNodeFolder = (folder: string): boolean =>
  globSync(
    Object.values(MARKS).flatMap((mark) => [mark, `*/${mark}`]),
    { cwd: folder },
  ).length > 0;

/** Finds the running node in a folder, or in its only subfolder that has one. `urls` may say where its RPC is. */
export async function discoverFolder(
  ctx: DiscoveryContext,
  { protocol, via, genesis, tokenUrl, clientId, audience }: DiscoveryRequest,
  given: string,
  urls: readonly string[],
): Promise<Discovery> {
  refuseOptions({ via, genesis, tokenUrl, clientId, audience }, 'does not go with a folder');
  const find = (folder: string) =>
    Object.entries(MARKS).flatMap(([name, mark]) =>
      name === (protocol ?? name) && existsSync(join(folder, mark)) ? { name, folder } : [],
    );
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the lines below refuse a folder without a node
  const below = (await readdir(given).catch(() => [])).flatMap((name) => find(join(given, name)));
  const [found, another] = find(given).length > 0 ? find(given) : below;
  if (found === undefined) {
    const remedy = 'Run this as the node’s user, with a folder like ~/.multichain/CHAIN or ~/.lightning/bitcoin.';
    throw new NodeNotFound(
      `${given} has no ${protocol ?? 'MultiChain or Core Lightning'} node that this user can see`,
      remedy,
    );
  }
  if (another !== undefined)
    throw new NodeNotFound(`${given} has several nodes`, `Name one: ${below.map(({ folder }) => folder).join(', ')}.`);
  const isMultiChain = found.name === 'multichain';
  if (urls.length > Number(isMultiChain) || urls.some((url) => !/^https?:\/\/[^@]+$/.test(url) || !URL.canParse(url)))
    throw new UsageError(
      'these addresses do not go with a folder',
      'Give one folder. For MultiChain, you may add http://HOST:PORT.',
    );
  return isMultiChain ? discoverMultiChain(ctx, found.folder, urls[0]) : discoverLightning(ctx, found.folder);
}

const toName = (text: string, fallback: string): string =>
  /[a-z][a-z0-9-]{0,22}[a-z0-9]/.exec(text.toLowerCase().replace(/[^a-z0-9]+/g, '-'))?.[0] ?? fallback;

const MAX_PORT = 65_535;

/** MultiChain reads the leading digits. Without any, as with a quoted number, it does not start. */
function readRpcPort(folder: string, conf: NodeFiles): number | undefined {
  const value = readOption(conf, 'rpcport');
  if (value === undefined) return undefined;

  const port = Number.parseInt(value, 10);
  if (port > 0 && port <= MAX_PORT) return port;
  throw new NodeNotFound(
    `the config of the node in ${folder} has rpcport=${value}, which MultiChain does not read as a port number`,
    'Write the number without quotes in multichain.conf, as in rpcport=6446, and start the node. If its command line sets the port, add http://127.0.0.1:PORT after the folder instead.',
  );
}

/** We skip the mark, but MultiChain reads it as a part of the first option's name. */
async function explainByteOrderMark(folder: string): Promise<string | undefined> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it only chooses the remedy of an error
  const text = await readFile(join(folder, 'multichain.conf'), 'utf8').catch(() => '');
  if (!text.startsWith('\uFEFF')) return undefined;
  return 'Its multichain.conf starts with a byte order mark, so MultiChain ignores the first line. Save the file as UTF-8 without BOM, and restart the node.';
}

async function discoverMultiChain(ctx: DiscoveryContext, folder: string, url: string | undefined): Promise<Discovery> {
  const { files: conf } = await readNodeFiles(folder, [...CONF_FILES, 'params.dat']);
  const password = readOption(conf, 'rpcpassword');
  if (password === undefined)
    throw new NodeNotFound(
      `no rpcpassword can be read from ${folder}/multichain.conf`,
      'Run this as the node’s user. The file needs a line rpcpassword=PASSWORD, before any line without `=`.',
    );
  const params = conf['params.dat'] ?? '';
  const blockchain = readOption(params, 'chain-name') ?? basename(folder);
  const address = url ?? `http://127.0.0.1:${readRpcPort(folder, conf) ?? readOption(params, 'default-rpc-port')}`;
  const files = new Map<string, string>();
  const auth = {
    user: readRpcUser(conf),
    password: addSecret(files, 'rpc-password', password),
  };
  const name = toName(blockchain, 'multichain');
  const node = { name, protocol: 'multichain', blockchain, folder, rpc: address, auth };
  const ports = { ...createHttpCalls(ctx.signal), secret: async () => password, now: () => ctx.clock.now() };
  const remedy =
    'Start it. If its command line sets the port, add its address after the folder: http://127.0.0.1:PORT.';
  if (!URL.canParse(node.rpc)) throw new NodeNotFound(`the files in ${folder} name no RPC port`, remedy);
  const rpc = await createWalletRpc(node, ports);
  await rpc.callOnce('getblockcount', []).catch(async (cause: Error) => {
    const advice = (await explainByteOrderMark(folder)) ?? (cause instanceof RpcRefused ? cause.remedy : remedy);
    throw new NodeNotFound(`the node of ${folder} does not answer: ${cause.message}`, advice, { cause });
  });
  const parts = [formatCount((await listWalletAddresses(rpc)).size, 'address', 'addresses')];
  const copy = await readOrElse(
    () => readChainCopy(node, rpc, ports),
    ({ message }): undefined => {
      ctx.report({ type: 'warning', message: `not checked: who else has the chain (${message})` });
    },
  );
  if (copy?.state === 'missing')
    ctx.report({ type: 'warning', message: `${copy.text}. ${formatCopyRemedy('chain', OUTSIDE_PARTS.chain)}` });
  const found = [{ node: name, title: 'MultiChain node', parts }];
  return {
    protocol: 'multichain',
    network: name,
    nodes: [node],
    files,
    found,
    postgresVersions: [],
    sockets: [folder],
  };
}

async function discoverLightning(ctx: DiscoveryContext, folder: string): Promise<Discovery> {
  if ((await stat(folder)).uid !== process.getuid?.())
    throw new UsageError(
      `${folder} belongs to another user`,
      'Run this as the user of lightningd, who must read the plugin’s key.',
    );
  const rpc = createLightningRpc({ folder }, ctx.signal);
  const { alias = '', version } = await rpc('getinfo', {}, NodeInfo.extend({ alias: z.string().optional() }));
  const options = await readOptions(rpc);
  const settings = await readSettingsIfPresent(folder);
  const name = toName(settings?.node ?? alias, 'lightning');
  const isOnPostgres = options.some((each) => each.name === 'wallet' && each.value?.startsWith('postgres'));
  const args = listFolderArgs(folder, toCommandLine(options));
  const finish = async () => {
    const { node, pin } = await setUpPlugin(ctx, { args, node: settings?.node ?? name });
    return [
      'The channels need a replica. Start it on a second machine; it prints HOST:PORT=PIN:',
      `  ledgerhold lightning replica --node ${node}=${pin}`,
      'Then run this here. It stops lightningd, and says how to start it again:',
      `  ledgerhold lightning setup --install --stop --replica HOST:PORT=PIN${formatLightningdArgsSuffix(args)}`,
    ];
  };
  return {
    protocol: 'lightning',
    network: toName(`lightning-${basename(folder)}`, 'lightning'),
    nodes: [{ name, protocol: 'lightning', folder }],
    files: new Map(),
    found: [{ node: name, title: 'Core Lightning node', parts: [version] }],
    postgresVersions: [],
    sockets: [folder],
    ...(settings?.replica === undefined && !isOnPostgres && { finish }),
  };
}
