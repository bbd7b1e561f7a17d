import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { readOrElse } from '#core/errors.ts';
import { formatCopyRemedy } from '#core/sets/ledger-copies.ts';
import { formatCount } from '#core/text/format-count.ts';
import {
  addSecret,
  type Discovery,
  type DiscoveryContext,
  NodeNotFound,
  toName,
} from '#features/setup/discover/discovery.ts';
import { createHttpCalls } from '#features/shared/ledgers/ledger-ports.ts';
import { RpcRefused } from '#io/http/json-rpc-errors.ts';
import { CONF_FILES, readOption, readRpcUser } from '#protocols/multichain/conf.ts';
import { readChainCopy } from '#protocols/multichain/health/copies.ts';
import { OUTSIDE_PARTS } from '#protocols/multichain/multichain.ts';
import { createWalletRpc } from '#protocols/multichain/rpc.ts';
import { listWalletAddresses } from '#protocols/multichain/wallet.ts';
import { type NodeFiles, readNodeFiles } from '#protocols/shared/node-files.ts';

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

export async function discoverMultiChain(
  ctx: DiscoveryContext,
  folder: string,
  url: string | undefined,
): Promise<Discovery> {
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
