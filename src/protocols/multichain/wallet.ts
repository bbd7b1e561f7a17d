import * as z from 'zod';
import { type AddressFormat, derivePrivateKeyAddress, deriveScriptAddress } from './addresses.ts';
import { Balance, type KeysDocument } from './document.ts';
import {
  CopiedKeyMissing,
  KeyOfOtherAddress,
  NoPrivateKeys,
  NotMultiChain,
  WalletCallFailed,
  WalletChanging,
} from './errors.ts';
import { parseMultisigScript } from './multisig.ts';
import { ignoreRefusedCall, type WalletRpc } from './rpc.ts';

/** One entry in the response of `listaddresses`. */
const ListedAddress = z.object({
  address: z.string().min(1),
  ismine: z.boolean(),
  /** Whether the wallet watches the address without its key. The node omits this if `wallet.dat` lost the address. */
  iswatchonly: z.boolean().default(false),
  isscript: z.boolean().default(false),
  /**
   * The redeem script, if the wallet knows it. The node returns an empty string for an address that it only watches.
   */
  hex: z
    .string()
    .optional()
    .transform((hex) => (hex === '' ? undefined : hex)),
  /** The address's label in the wallet. */
  account: z.string().optional(),
  /** Whether the node has found all transactions of the address. Version 1 wallets omit this field. */
  synchronized: z.boolean().default(true),
});
export type ListedAddress = z.infer<typeof ListedAddress>;

/** Entries to request per call of a list method; keeps each JSON-RPC response well below the size limit. */
const PAGE_SIZE = 2000;

/** Fetches every page of a list method, with the filter "*". */
export async function listAllPages<Form extends z.ZodType>(
  rpc: WalletRpc,
  method: 'listaddresses' | 'liststreams' | 'listassets',
  itemSchema: Form,
): Promise<z.infer<Form>[]> {
  const all: z.infer<Form>[] = [];
  for (;;) {
    const page = await rpc.call(method, ['*', method === 'listaddresses', PAGE_SIZE, all.length], z.array(itemSchema));
    all.push(...page);
    if (page.length < PAGE_SIZE) return all;
  }
}

/**
 * Lists every address that the wallet owns or watches; one created during the listing may be missing. Omits addresses
 * that `wallet.dat` has lost, which the node still lists but rejects queries about.
 */
export async function listWalletAddresses(rpc: WalletRpc): Promise<ReadonlyMap<string, ListedAddress>> {
  const listed = await listAllPages(rpc, 'listaddresses', ListedAddress);
  return new Map(listed.filter(({ ismine, iswatchonly }) => ismine || iswatchonly).map((each) => [each.address, each]));
}

/** The error's address count includes addresses that `wallet.dat` has lost. */
export const createNoPrivateKeysError = async (node: string, rpc: WalletRpc): Promise<Error> =>
  new NoPrivateKeys(node, (await listAllPages(rpc, 'listaddresses', ListedAddress)).length);

/** How often a changing wallet is read before giving up. Later rounds are short: they fetch only missing keys. */
const MAX_READ_ROUNDS = 10;

export type Wallet = Pick<KeysDocument, 'keys' | 'watchOnly' | 'scripts'>;

/**
 * Reads all keys and addresses of a live wallet, repeating until every owned address that the node lists has its key.
 * `copiedAddresses` are those owned by a copy of the wallet; their keys get `copied: true`. Rejects with
 * `KeyOfOtherAddress`, `NoPrivateKeys`, `WalletChanging` or `CopiedKeyMissing`.
 */
export async function exportWallet(
  node: string,
  rpc: WalletRpc,
  addressFormat: AddressFormat,
  copiedAddresses: readonly string[] = [],
): Promise<Wallet> {
  const keys = new Map<string, string>();
  const surveyAddresses = async () => {
    const listed = [...(await listWalletAddresses(rpc)).values()];
    return { listed, missing: listed.filter((each) => isOwnKey(each) && !keys.has(each.address)) };
  };
  let { listed, missing } = await surveyAddresses();
  for (let round = 0; round < MAX_READ_ROUNDS; round += 1) {
    const addresses = missing.map(({ address }) => address);
    for (const { address, key } of await exportKeys(node, rpc, addressFormat, addresses)) keys.set(address, key);
    if (keys.size === 0) throw await createNoPrivateKeysError(node, rpc);
    ({ listed, missing } = await surveyAddresses());
    if (missing.length > 0) continue;
    const wallet = classifyAddresses(node, listed, keys, addressFormat);
    return withCopiedKeys(node, rpc, addressFormat, wallet, copiedAddresses);
  }
  throw new WalletChanging(node);
}

/**
 * Sets `copied: true` on the keys of `copiedAddresses`, which a copy of the wallet owns. Also fetches the keys of those
 * that the node does not list, such as change addresses.
 */
async function withCopiedKeys(
  node: string,
  rpc: WalletRpc,
  addressFormat: AddressFormat,
  wallet: Wallet,
  copiedAddresses: readonly string[],
): Promise<Wallet> {
  const copiedSet = new Set(copiedAddresses);
  const listed = new Set(wallet.keys.map(({ address }) => address));
  const unlisted = copiedAddresses.filter((address) => !listed.has(address));
  const more = await exportKeys(node, rpc, addressFormat, unlisted).catch((error: unknown) => {
    throw error instanceof WalletCallFailed ? new CopiedKeyMissing(node, unlisted) : error;
  });
  const keys = [...wallet.keys, ...more.map((each) => ({ ...each, unlisted: true }))];
  return { ...wallet, keys: keys.map((each) => (copiedSet.has(each.address) ? { ...each, copied: true } : each)) };
}

/** Fetches the key of each address, in order. Rejects with `KeyOfOtherAddress`. */
export function exportKeys(
  node: string,
  rpc: WalletRpc,
  addressFormat: AddressFormat,
  addresses: readonly string[],
): Promise<Wallet['keys']> {
  const params = addresses.map((address) => [address]);
  return rpc.callBatched('dumpprivkey', params, z.string(), (key, at) => {
    const address = addresses[at] ?? '';
    if (derivePrivateKeyAddress(key, addressFormat) !== address) throw new KeyOfOtherAddress(node, address);
    return { address, key };
  });
}

/** Fetches the keys of those given addresses that the node owns but does not list, such as change addresses. */
export async function readUnlistedKeys(
  node: string,
  rpc: WalletRpc,
  addressFormat: AddressFormat,
  { keys }: Wallet,
  wantedAddresses: readonly string[],
): Promise<Wallet['keys']> {
  const found: Wallet['keys'] = [];
  const listed = new Set(keys.map(({ address }) => address));
  for (const address of new Set(wantedAddresses.filter((each) => !listed.has(each)))) {
    const key = await ignoreRefusedCall(rpc.call('dumpprivkey', [address], z.string()));
    if (key === undefined) continue;
    if (derivePrivateKeyAddress(key, addressFormat) !== address) throw new KeyOfOtherAddress(node, address);
    found.push({ address, key, unlisted: true });
  }
  return found;
}

export const isOwnKey = ({ ismine, isscript }: ListedAddress): boolean => ismine && !isscript;

function classifyAddresses(
  node: string,
  listed: readonly ListedAddress[],
  privateKeysByAddress: ReadonlyMap<string, string>,
  addressFormat: AddressFormat,
): Wallet {
  const wallet: { [Kind in keyof Wallet]: Wallet[Kind][number][] } = { keys: [], watchOnly: [], scripts: [] };
  for (const { address, account, hex: script } of listed) {
    const named = { address, ...(account && { label: account }) };
    const key = privateKeysByAddress.get(address);
    if (key !== undefined) wallet.keys.push({ ...named, key });
    else if (script === undefined) wallet.watchOnly.push(named);
    else if (deriveScriptAddress(script, addressFormat) === address) {
      const multisig = parseMultisigScript(script);
      wallet.scripts.push({ ...named, script, ...(multisig && { multisig }) });
    } else throw new NotMultiChain(node, `the script that it lists for ${address} belongs to another address`);
  }
  return wallet;
}

const ADDRESSES_PER_CALL = 500;

/** Calls `method` for the addresses in groups, and returns one result per group. */
export async function callRpcForAddressGroups<Form extends z.ZodType>(
  rpc: WalletRpc,
  method: 'getmultibalances' | 'listpermissions',
  addresses: readonly string[],
  responseSchema: Form,
): Promise<z.infer<Form>[]> {
  const params = splitIntoGroups(addresses, ADDRESSES_PER_CALL).map((group) =>
    // Include unconfirmed, watch-only and locked balances.
    method === 'listpermissions' ? ['*', group] : [group, '*', 0, true, true],
  );
  return await rpc.callBatched(method, params, responseSchema, (response) => response, 1);
}

/** An asset that is in no block yet has `null` for its reference. */
const BalanceResponse = z
  .array(Balance.element.extend({ assetref: z.string().nullish() }))
  .transform((all): Balance => all.map(({ assetref, ...rest }) => ({ ...rest, assetref: assetref ?? undefined })));

/** Returns the balances by address, omitting addresses that have none. */
export async function readBalances(rpc: WalletRpc, addresses: readonly string[]): Promise<Record<string, Balance>> {
  const responses = await callRpcForAddressGroups(
    rpc,
    'getmultibalances',
    addresses,
    z.record(z.string(), BalanceResponse),
  );
  const all = responses.flatMap((response) => Object.entries(response));
  return Object.fromEntries(all.filter(([address, balance]) => address !== 'total' && balance.length > 0));
}

export const splitIntoGroups = <T>(items: readonly T[], size: number): T[][] =>
  items.flatMap((_, at) => (at % size === 0 ? [items.slice(at, at + size)] : []));
