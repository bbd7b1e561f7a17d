import * as z from 'zod';
import { type AddressForm, addressOfKey, addressOfScript } from './addresses.ts';
import { Balance, type KeysDocument } from './document.ts';
import {
  CopiedKeyMissing,
  KeyOfOtherAddress,
  NoPrivateKeys,
  NotMultiChain,
  WalletCallFailed,
  WalletChanging,
} from './errors.ts';
import { multisigOf } from './multisig.ts';
import { unlessRefused, type WalletRpc } from './rpc.ts';

/** What a wallet says of one of its addresses. */
const Listed = z.object({
  address: z.string().min(1),
  ismine: z.boolean(),
  /** Absent for an address that `wallet.dat` has lost. */
  iswatchonly: z.boolean().default(false),
  isscript: z.boolean().default(false),
  /** Of a script that the wallet knows. The node says an empty one if it only watches the address. */
  hex: z
    .string()
    .optional()
    .transform((hex) => (hex === '' ? undefined : hex)),
  /** The label. */
  account: z.string().optional(),
  /** Are all of its transactions known? Wallets of version 1 do not say. */
  synchronized: z.boolean().default(true),
});
export type Listed = z.infer<typeof Listed>;

/** So that an answer stays far below what is read at once. */
const PAGE = 2000;

/** All pages of a list of `method` for "*". */
export async function listAll<Form extends z.ZodType>(
  rpc: WalletRpc,
  method: 'listaddresses' | 'liststreams' | 'listassets',
  form: Form,
): Promise<z.infer<Form>[]> {
  const all: z.infer<Form>[] = [];
  for (;;) {
    const page = await rpc.call(method, ['*', method === 'listaddresses', PAGE, all.length], z.array(form));
    all.push(...page);
    if (page.length < PAGE) return all;
  }
}

/**
 * Every address that the wallet owns or watches. One that is created meanwhile may be missing. The node also lists those that
 * its `wallet.dat` has lost, and refuses questions about them.
 */
export async function listAddresses(rpc: WalletRpc): Promise<ReadonlyMap<string, Listed>> {
  const listed = await listAll(rpc, 'listaddresses', Listed);
  return new Map(listed.filter(({ ismine, iswatchonly }) => ismine || iswatchonly).map((each) => [each.address, each]));
}

/** The error of a wallet without keys. It counts lost addresses too. */
export const noPrivateKeys = async (node: string, rpc: WalletRpc): Promise<Error> =>
  new NoPrivateKeys(node, (await listAll(rpc, 'listaddresses', Listed)).length);

/** Each round takes only what the one before lacks, so that a later one is short. */
const ROUNDS = 10;

type Wallet = Pick<KeysDocument, 'keys' | 'watchOnly' | 'scripts'>;

/**
 * All keys and addresses of a wallet that is in use: after the last key has come, the node lists no own address without a
 * key here. `copied`: own addresses of a copy of the wallet, whose keys are marked. Rejects with `KeyOfOtherAddress`,
 * `NoPrivateKeys`, `WalletChanging` or `CopiedKeyMissing`.
 */
export async function readWallet(
  node: string,
  rpc: WalletRpc,
  form: AddressForm,
  copied: readonly string[] = [],
): Promise<Wallet> {
  const keys = new Map<string, string>();
  const lacking = async () => {
    const listed = [...(await listAddresses(rpc)).values()];
    return { listed, missing: listed.filter((each) => isOwnKey(each) && !keys.has(each.address)) };
  };
  let { listed, missing } = await lacking();
  for (let round = 0; round < ROUNDS; round += 1) {
    const params = missing.map(({ address }) => [address]);
    await rpc.each('dumpprivkey', params, z.string(), (key, at) => {
      const address = missing[at]?.address ?? '';
      if (addressOfKey(key, form) !== address) throw new KeyOfOtherAddress(node, address);
      keys.set(address, key);
    });
    if (keys.size === 0) throw await noPrivateKeys(node, rpc);
    ({ listed, missing } = await lacking());
    if (missing.length === 0) return withCopied(node, rpc, form, sorted(node, listed, keys, form), copied);
  }
  throw new WalletChanging(node);
}

/** A wallet can have own addresses that the node does not list, such as those for change. */
async function withCopied(
  node: string,
  rpc: WalletRpc,
  form: AddressForm,
  wallet: Wallet,
  copied: readonly string[],
): Promise<Wallet> {
  const there = new Set(copied);
  const listed = new Set(wallet.keys.map(({ address }) => address));
  const unlisted = copied.filter((address) => !listed.has(address));
  const params = unlisted.map((address) => [address]);
  const texts = await rpc
    .each('dumpprivkey', params, z.string(), (key) => key)
    .catch((error: unknown) => {
      throw error instanceof WalletCallFailed ? new CopiedKeyMissing(node, unlisted) : error;
    });
  const more = unlisted.map((address, at) => {
    const key = texts[at] ?? '';
    if (addressOfKey(key, form) !== address) throw new KeyOfOtherAddress(node, address);
    return { address, key, unlisted: true };
  });
  const keys = [...wallet.keys, ...more];
  return { ...wallet, keys: keys.map((each) => (there.has(each.address) ? { ...each, copied: true } : each)) };
}

/** The keys of those `wanted` addresses that the node owns and does not list, such as from `getrawchangeaddress`. */
export async function readUnlisted(
  node: string,
  rpc: WalletRpc,
  form: AddressForm,
  { keys }: Wallet,
  wanted: readonly string[],
): Promise<Wallet['keys']> {
  const found: Wallet['keys'] = [];
  const listed = new Set(keys.map(({ address }) => address));
  for (const address of new Set(wanted.filter((each) => !listed.has(each)))) {
    const key = await unlessRefused(rpc.call('dumpprivkey', [address], z.string()));
    if (key === undefined) continue;
    if (addressOfKey(key, form) !== address) throw new KeyOfOtherAddress(node, address);
    found.push({ address, key, unlisted: true });
  }
  return found;
}

const isOwnKey = ({ ismine, isscript }: Listed): boolean => ismine && !isscript;

function sorted(node: string, listed: readonly Listed[], keys: ReadonlyMap<string, string>, form: AddressForm): Wallet {
  const wallet: { [Kind in keyof Wallet]: Wallet[Kind][number][] } = { keys: [], watchOnly: [], scripts: [] };
  for (const { address, account, hex: script } of listed) {
    const named = { address, ...(account && { label: account }) };
    const key = keys.get(address);
    if (key !== undefined) wallet.keys.push({ ...named, key });
    else if (script === undefined) wallet.watchOnly.push(named);
    else if (addressOfScript(script, form) === address) {
      const multisig = multisigOf(script);
      wallet.scripts.push({ ...named, script, ...(multisig && { multisig }) });
    } else throw new NotMultiChain(node, `the script that it lists for ${address} belongs to another address`);
  }
  return wallet;
}

/** Addresses that one call asks about. */
const GROUP = 500;

/** What `method` answers about these addresses, some of them at a time. */
export async function aboutAddresses<Form extends z.ZodType>(
  rpc: WalletRpc,
  method: 'getmultibalances' | 'listpermissions',
  addresses: readonly string[],
  form: Form,
): Promise<z.infer<Form>[]> {
  const params = inGroups(addresses, GROUP).map((group) =>
    // Unconfirmed, watch-only and locked ones count too.
    method === 'listpermissions' ? ['*', group] : [group, '*', 0, true, true],
  );
  return await rpc.each(method, params, form, (answer) => answer, 1);
}

/** An asset that is in no block yet has `null` for its reference. */
const AnsweredBalance = z
  .array(Balance.element.extend({ assetref: z.string().nullish() }))
  .transform((all): Balance => all.map(({ assetref, ...rest }) => ({ ...rest, assetref: assetref ?? undefined })));

/** The balances of those that have any. */
export async function balancesOf(rpc: WalletRpc, addresses: readonly string[]): Promise<Record<string, Balance>> {
  const answers = await aboutAddresses(rpc, 'getmultibalances', addresses, z.record(z.string(), AnsweredBalance));
  const all = answers.flatMap((answer) => Object.entries(answer));
  return Object.fromEntries(all.filter(([address, balance]) => address !== 'total' && balance.length > 0));
}

export const inGroups = <T>(items: readonly T[], size: number): T[][] =>
  items.flatMap((_, at) => (at % size === 0 ? [items.slice(at, at + size)] : []));
