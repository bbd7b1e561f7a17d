import { existsSync, writeFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { dirname } from 'node:path';
import type { AddressFormat } from '#protocols/multichain/addresses.ts';
import { type Loopback, readRequestBody, serve } from '../../support/loopback.ts';
import {
  derivePublicKeyAddress,
  deriveScriptAddress,
  isAddress,
  isScriptAddress,
  readKey,
  type WalletKey,
} from './codec.ts';
import { makeWalletLock, type WalletLock } from './encryption.ts';
import { createPauseState } from './pausing.ts';
import { type Methods, Refusal } from './refusal.ts';

export { Refusal } from './refusal.ts';

/** A node's view of the chain. Nodes that share one are always in sync. `mesh.ts` gives each node its own. */
export interface Chain {
  readonly parameters: AddressFormat & { readonly 'chain-name': string; readonly [name: string]: unknown };
  height: number;
  /** Default: made of the height, so that there is one branch. */
  readonly hashAt?: (height: number) => string;
  /** By address: its balance, and the block in which it was received. */
  readonly balances: Map<string, { readonly block: number; readonly balance: readonly object[] }>;
  permissions: readonly { readonly address: string }[];
  readonly streams: readonly { readonly name: string; readonly createtxid: string }[];
  readonly assets: readonly { readonly name: string; readonly issuetxid: string }[];
}

/** One address of a wallet. */
export interface Entry {
  readonly address: string;
  key?: WalletKey;
  script?: { readonly hex: string; readonly signatures: number; readonly publicKeys: readonly string[] };
  label?: string;
  /** From which block on its transactions are known; undefined: all of them. */
  startblock?: number;
  /** `wallet.dat` does not have it any more. It is still listed, because the node has its transactions. */
  isLost?: boolean;
}

export interface NodeOptions {
  readonly chain: Chain;
  readonly user?: string;
  readonly password: string;
  /** Default: any free one. */
  readonly port?: number;
  /** The wallet from an earlier start. */
  readonly wallet?: Map<string, Entry>;
  readonly subscriptions?: Set<string>;
  /** Encrypts the wallet, which then starts locked. */
  readonly passphrase?: string | undefined;
  /** Whether the end of its `wallet.dat` is cut off. */
  readonly isDamaged?: boolean;
  /** Default: 100. */
  readonly autocombinemaxinputs?: number;
  /** Its own root folder, as in a container. */
  readonly root?: string;
  /** Answers of calls that only read something fixed, by method. */
  readonly fixed?: Readonly<Record<string, unknown>>;
  /** Additional or overriding RPC methods, such as those in `peers.ts`. */
  readonly also?: Methods;
  /** Called before each call is done; throws a `Refusal` in its place, or changes the wallet. */
  readonly before?: (method: string, params: readonly unknown[]) => void;
  /** If true, the request gets HTTP 503, as when the node's work queue is full. */
  readonly isBusy?: () => boolean;
  /** Whether nobody answers, as if the node were stopped. */
  readonly isAway?: () => boolean;
}

/** A mock `multichaind` that serves its wallet over JSON-RPC, based on recordings. README.md lists its limits. */
export interface MockMultiChainNode extends AsyncDisposable {
  readonly origin: string;
  readonly wallet: ReadonlyMap<string, Entry>;
  /** How often each method was called. */
  readonly calls: ReadonlyMap<string, number>;
  put(entry: Entry): void;
  answer(method: string, ...params: readonly unknown[]): unknown;
  /** Calls a method internally: the call is not counted, and ignores a locked or damaged wallet. */
  peek(method: string): unknown;
}

export async function startNode(options: NodeOptions): Promise<MockMultiChainNode> {
  const node = createNode(options);
  const server: Loopback = await serve(
    (request, response) => reply(request, response, options, node.answer),
    options.port,
  );
  return { ...node, origin: server.origin, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}

/** A node without its server. */
export function createNode(options: NodeOptions): MockMultiChainNode {
  const { wallet = new Map<string, Entry>() } = options;
  const lock = makeWalletLock(options.passphrase);
  const calls = new Map<string, number>();
  const methods = createMethods(options, wallet, lock);
  const answer = (method: string, ...params: readonly unknown[]): unknown => {
    calls.set(method, (calls.get(method) ?? 0) + 1);
    options.before?.(method, params);
    lock.guard(method);
    if (options.isDamaged === true && READ_KEY_POOL.has(method)) {
      throw new Refusal(-1, 'ReserveKeyFromKeyPool() : read failed');
    }
    const fixed = options.fixed?.[method];
    if (fixed !== undefined) return fixed;
    const does = options.also?.[method] ?? methods[method];
    if (does === undefined) throw new Refusal(-32601, 'Method not found');
    return does(...params) ?? null;
  };
  return {
    origin: `http://127.0.0.1:${options.port}`,
    wallet,
    calls,
    answer,
    peek: (method) => methods[method]?.(),
    put: (entry) => void wallet.set(entry.address, entry),
    [Symbol.asyncDispose]: async () => {},
  };
}

const READ_KEY_POOL = new Set(['getinfo', 'getwalletinfo', 'getnewaddress', 'dumpwallet']);

const STATUS: Readonly<Record<number, number>> = { [-32600]: 400, [-32601]: 404 };

type Answer = (method: string, ...params: readonly unknown[]) => unknown;

async function reply(
  request: IncomingMessage,
  response: ServerResponse,
  { user = 'multichainrpc', password, chain, isBusy, isAway }: NodeOptions,
  answer: Answer,
): Promise<void> {
  if (isAway?.() === true) return void request.socket.destroy();
  const body = await readRequestBody(request);
  if (isBusy?.() === true) return void response.writeHead(503).end('Work queue depth exceeded');
  if (request.method !== 'POST') return void response.writeHead(405).end('JSONRPC server handles only POST requests');
  if (request.url !== '/') return void response.writeHead(404).end();
  if (request.headers.authorization !== `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`) {
    response.writeHead(401, { 'www-authenticate': 'Basic realm="jsonrpc"' }).end();
    return;
  }
  const send = (status: number, value: unknown) =>
    void response.writeHead(status, { 'content-type': 'application/json' }).end(`${JSON.stringify(value)}\n`);
  const parsed = parse(body);
  if (parsed === undefined) return send(500, buildErrorResponse(new Refusal(-32700, 'Parse error'), 0));
  if (Array.isArray(parsed))
    return send(
      200,
      parsed.map((call) => handleCall(call, chain, answer, true)),
    );
  if (typeof parsed !== 'object' || parsed === null) {
    return send(500, buildErrorResponse(new Refusal(-32700, 'Top-level object parse error'), 0));
  }
  const one = handleCall(parsed, chain, answer, false);
  send(one.error === null ? 200 : (STATUS[one.error.code] ?? 500), one);
}

interface RpcResponse {
  readonly result: unknown;
  readonly error: { readonly code: number; readonly message: string } | null;
  readonly id: unknown;
}

const buildErrorResponse = ({ code, message }: Refusal, id: unknown): RpcResponse => ({
  result: null,
  error: { code, message },
  id,
});

function handleCall(call: unknown, chain: Chain, answer: Answer, inBatch: boolean): RpcResponse {
  if (typeof call !== 'object' || call === null)
    return buildErrorResponse(new Refusal(-32600, 'Invalid Request object'), null);
  const { method, params = [], id = null, chain_name: name } = call as Record<string, unknown>;
  // A single call that is refused before it is looked up has no id yet.
  const rejectRequest = (message: string) => buildErrorResponse(new Refusal(-32600, message), inBatch ? id : 0);
  if (typeof method !== 'string') return rejectRequest('Missing method');
  if (!Array.isArray(params)) return rejectRequest('Params must be an array');
  if (typeof name === 'string' && name !== chain.parameters['chain-name']) return rejectRequest('Wrong chain name');
  try {
    return { result: answer(method, ...params), error: null, id };
  } catch (error) {
    if (error instanceof Refusal) return buildErrorResponse(error, error.code === -28 ? 0 : id);
    throw error;
  }
}

function parse(body: string): unknown {
  try {
    return JSON.parse(body) as unknown;
  } catch {
    return undefined;
  }
}

function createMethods(options: NodeOptions, wallet: Map<string, Entry>, lock: WalletLock): Methods {
  const { chain, subscriptions: followed = new Set<string>(), autocombinemaxinputs = 100, root = '' } = options;
  const hashAt = chain.hashAt ?? ((height: number) => height.toString(16).padStart(64, '0'));
  const form = chain.parameters;
  const pauses = createPauseState();
  const rescan = () => {
    for (const entry of wallet.values()) delete entry.startblock;
  };
  const listEntries = () => [...wallet.values()];
  const known = (asked: unknown) =>
    toStringList(asked).flatMap((address) => {
      if (!isAddress(address, form)) throw new Refusal(-5, `Invalid address: ${address}`);
      return wallet.get(address) ?? [];
    });
  const describe = (entry: Entry) => describeAddress(entry, wallet, form);
  const isWatched = ({ address }: Entry) => !describe(wallet.get(address) ?? { address }).ismine;
  const getBalance = (entry: Entry | undefined, watched: boolean): readonly object[] => {
    const received = chain.balances.get(entry?.address ?? '');
    if (entry === undefined || received === undefined || (isWatched(entry) && !watched)) return [];
    return received.block >= (entry.startblock ?? 0) ? received.balance : [];
  };
  return {
    getblockchainparams: () => chain.parameters,
    getblockcount: () => chain.height,
    getlastblockinfo: () => ({ hash: hashAt(chain.height), height: chain.height }),
    getblockhash: (height) => {
      if (Number(height) > chain.height) throw new Refusal(-711, 'Block height out of range');
      return hashAt(Number(height));
    },
    getinfo: () => ({
      version: '2.3.3',
      chainname: form['chain-name'],
      blocks: chain.height,
      ...pauses.shown(),
      ...lock.shown(),
    }),
    ...pauses.methods,
    ...lock.methods,
    getruntimeparams: () => ({
      handshakelocal: listEntries().find(({ key }) => key)?.address ?? '',
      autocombinemininputs: 50,
      autocombinemaxinputs,
    }),
    getpeerinfo: () => [],
    getwalletinfo: () => ({ walletversion: 60000, walletdbversion: 3, keypoolsize: 2, ...lock.shown() }),
    liststreamitems: () => [],
    listwallettransactions: () => [],
    getaddresses: (verbose = false) => {
      if (typeof verbose !== 'boolean') {
        throw new Refusal(-8, "Invalid value for 'verbose' parameter, should be boolean");
      }
      return listEntries().map((entry) => (verbose ? describe(entry) : entry.address));
    },
    listaddresses: (asked = '*', verbose, count, start) =>
      paginate(asked === '*' ? listEntries() : known(asked), count, start).map((entry) => {
        const all = describe(entry);
        return verbose === true ? all : { address: all.address, ismine: all.ismine };
      }),
    validateaddress: (address) => {
      if (!isAddress(String(address), form)) return { isvalid: false };
      const entry = wallet.get(String(address));
      return { isvalid: true, ...(entry === undefined ? { address, ismine: false } : describe(entry)) };
    },
    dumpprivkey: (address) => {
      if (typeof address !== 'string') {
        throw new Refusal(-1, `value is type ${Array.isArray(address) ? 'array' : 'int'}, expected str`);
      }
      if (!isAddress(address, form)) throw new Refusal(-5, 'Invalid MultiChain address');
      if (wallet.get(address)?.script !== undefined) throw new Refusal(-5, 'Address does not refer to a key');
      const { key } = wallet.get(address) ?? {};
      if (key === undefined) throw new Refusal(-709, `Private key for address ${address} is not known`);
      return key.text;
    },
    importprivkey: (texts, label = '', scans = true) => {
      const keys = toStringList(texts).map((text) => readKey(text, form));
      if (keys.includes(undefined)) throw new Refusal(-5, 'Invalid private key encoding');
      if (typeof scans === 'string') throw new Refusal(-8, 'Invalid rescan');
      const fresh = keys.flatMap((key) => (key && wallet.get(key.address)?.key === undefined ? [key] : []));
      // If all keys are already known, a real node reports success and skips the requested rescan.
      if (fresh.length === 0) return;
      for (const key of fresh) {
        const known = wallet.get(key.address);
        const entry = known ?? { address: key.address, startblock: chain.height + 1 };
        wallet.set(key.address, Object.assign(entry, { key, label, isLost: false }));
      }
      if (scans !== false) rescan();
    },
    importaddress: (texts, label = '', scans = true) => {
      const addresses = toStringList(texts);
      if (!addresses.every((address) => isAddress(address, form))) {
        throw new Refusal(-5, 'Invalid MultiChain address or script');
      }
      for (const address of addresses) {
        const entry = wallet.get(address) ?? { address, startblock: chain.height + 1 };
        wallet.set(address, Object.assign(entry, { label, isLost: false }));
      }
      if (scans !== false) rescan();
    },
    addmultisigaddress: (signatures, keys) => {
      const publicKeys = toStringList(keys).map((key) => wallet.get(key)?.key?.publicKey ?? key);
      const length = (0x50 + publicKeys.length).toString(16);
      const hex = `${(0x50 + Number(signatures)).toString(16)}${publicKeys.map((key) => `21${key}`).join('')}${length}ae`;
      const address = deriveScriptAddress(hex, form);
      const entry = wallet.get(address) ?? { address, label: '', startblock: chain.height + 1 };
      const script = { hex, publicKeys, signatures: Number(signatures) };
      wallet.set(address, Object.assign(entry, { script, isLost: false }));
      return address;
    },
    dumpwallet: (path) =>
      write(
        `${root}${String(path)}`,
        new Refusal(-717, 'Cannot open wallet dump file'),
        renderWalletDump(listEntries(), chain.height),
      ),
    backupwallet: (path) => {
      const file = `${root}${String(path)}`;
      // Where the file's folder is missing, the wallet gets the folder's name.
      const target = existsSync(dirname(file)) ? file : dirname(file);
      write(target, new Refusal(-4, 'Error: Wallet backup failed!'), buildWalletFile(listEntries()));
    },
    getmultibalances: (addresses = '*', _assets = '*', _minimum = 1, watched = false) => {
      const asked = addresses === '*' ? listEntries().map(({ address }) => address) : toStringList(addresses);
      const lost = addresses === '*' ? undefined : asked.find((address) => wallet.get(address)?.isLost);
      if (lost !== undefined) throw new Refusal(-709, `Non-wallet address : ${lost}`);
      const all = asked.map((address) => [address, getBalance(wallet.get(address), watched === true)] as const);
      const shown = addresses === '*' ? all.filter(([, balance]) => balance.length > 0) : all;
      return { ...Object.fromEntries(shown), total: sumBalances(all.flatMap(([, balance]) => balance)) };
    },
    getaddressbalances: (address) => getBalance(known(address)[0], true),
    listpermissions: (_, addresses = '*') =>
      addresses === '*' ? chain.permissions : listPermissions(chain, toStringList(addresses)),
    liststreams: (_, _verbose, count, start) =>
      paginate(chain.streams, count, start).map((each) => ({ ...each, subscribed: followed.has(each.createtxid) })),
    listassets: (_, _verbose, count, start) =>
      paginate(chain.assets, count, start).map((each) => ({ ...each, subscribed: followed.has(each.issuetxid) })),
    subscribe: (names) => {
      for (const name of toStringList(names)) {
        const stream = chain.streams.find((each) => [each.name, each.createtxid].includes(name));
        const asset = chain.assets.find((each) => [each.name, each.issuetxid].includes(name));
        const id = stream?.createtxid ?? asset?.issuetxid;
        if (id === undefined) throw new Refusal(-708, `Entity with this name not found: ${name}`);
        followed.add(id);
      }
    },
  };
}

function listPermissions({ permissions }: Chain, addresses: readonly string[]) {
  const all = Map.groupBy(permissions, ({ address }) => address);
  return addresses.flatMap((address) => all.get(address) ?? []);
}

function write(path: string, refusal: Refusal, bytes: string | Buffer): void {
  try {
    writeFileSync(path, bytes);
  } catch {
    throw refusal;
  }
}

/** What `dumpwallet` writes. */
function renderWalletDump(wallet: readonly Entry[], height: number): string {
  const head = `# Wallet dump created by MultiChain\n# * Best block at time of backup was ${height} (00),\n\n`;
  const lines = wallet.flatMap(({ address, key, label = '' }) =>
    key === undefined
      ? []
      : [`${key.text} 2026-11-21T06:16:48Z label=${encodeURIComponent(label)} # addr=${address}\n`],
  );
  return `${head}${lines.join('')}\n# End of dump\n`;
}

/** Builds the file that `backupwallet` copies. Its first record holds the file's length. */
function buildWalletFile(wallet: readonly Entry[]): Buffer {
  const records = Buffer.from(`${' '.repeat(512)}${wallet.map(({ key }) => key?.text ?? '').join()}`);
  const head = Buffer.from('\0\0\0\0\x0d\x04\x0cwalletdbsize\0\0\0\0', 'latin1');
  head.writeUInt32LE(head.length + records.length, head.length - 4);
  return Buffer.concat([head, records]);
}

/** As `getaddresses true` shows it. */
function describeAddress(
  { address, key, script, label, startblock, isLost }: Entry,
  wallet: ReadonlyMap<string, Entry>,
  form: AddressFormat,
) {
  if (isLost === true) return { address, ismine: false, synchronized: true };
  const isScript = key === undefined && isScriptAddress(address, form);
  const members = script?.publicKeys.map((publicKey) => derivePublicKeyAddress(publicKey, form)) ?? [];
  const ismine = key !== undefined || (script !== undefined && members.every((each) => wallet.get(each)?.key));
  return {
    address,
    ismine,
    iswatchonly: !ismine,
    isscript: isScript,
    ...(isScript && { script: 'nonstandard', hex: '', addresses: [] }),
    ...(key && { pubkey: key.publicKey, iscompressed: true }),
    ...(script && { script: 'multisig', hex: script.hex, addresses: members, sigsrequired: script.signatures }),
    ...(label !== undefined && { account: label }),
    synchronized: startblock === undefined,
    ...(startblock !== undefined && { startblock }),
  };
}

/** `start` counts from the end where it is negative; default: the last `count`. */
function paginate<T>(all: readonly T[], count: unknown, start: unknown): readonly T[] {
  const size = typeof count === 'number' ? count : all.length;
  const first = typeof start === 'number' ? start : -size;
  const from = first < 0 ? Math.max(0, all.length + first) : first;
  return all.slice(from, from + size);
}

const toStringList = (value: unknown): readonly string[] =>
  Array.isArray(value) ? value.map(String) : String(value).split(',');

function sumBalances(balances: readonly object[]): object[] {
  const total = new Map<string, { qty: number }>();
  for (const each of balances as { assetref: string; qty: number }[]) {
    total.set(each.assetref, { ...each, qty: (total.get(each.assetref)?.qty ?? 0) + each.qty });
  }
  return [...total.values()];
}
