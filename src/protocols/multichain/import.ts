import type { KeysDocument } from './document.ts';
import { ImportIncomplete } from './errors.ts';
import type { WalletRpc } from './rpc.ts';
import { inGroups, type Listed, listAddresses } from './wallet.ts';

/** Keys and other addresses that one wallet has and another one gets. */
export type Wallet = Pick<KeysDocument, 'keys' | 'watchOnly' | 'scripts'>;

export interface Imported {
  /** How many were missing and are there now. */
  readonly keys: number;
  readonly others: number;
  /** All addresses of the node, its own ones from before too. */
  readonly size: number;
}

/** A rescan reads the whole chain, and the node answers after it. */
export const RESCAN_MS = 24 * 3_600_000;

/** Far below what a node imports within the usual time. */
const AT_ONCE = 500;

/**
 * Gives a node what its wallet lacks. Resolves when it owns every key and has read the chain for all addresses. Rejects with
 * `ImportIncomplete`, or an error of `rpc`; done again, it continues. `rpc` must wait as long as a rescan takes.
 */
export async function importWallet(name: string, rpc: WalletRpc, wallet: Wallet): Promise<Imported> {
  const before = await listAddresses(rpc);
  const others = await importWatched(rpc, wallet, before);
  const keys = await importKeys(rpc, wallet, before);
  const after = await rescanned(name, rpc);
  refuseMissing(name, wallet, after);
  return { keys, others, size: after.size };
}

type Watched = Pick<Wallet['scripts'][number], 'address' | 'multisig'>;

/** A node that only watches a multisig address cannot sign for it. */
const isMissing = ({ address, multisig }: Watched, there: ReadonlyMap<string, Listed>): boolean =>
  multisig === undefined ? !there.has(address) : there.get(address)?.hex === undefined;

/** Watch-only addresses and multisigs; without a rescan, which follows once for all. */
async function importWatched(
  rpc: WalletRpc,
  { watchOnly, scripts }: Wallet,
  there: ReadonlyMap<string, Listed>,
): Promise<number> {
  const missing = <T extends Watched>(all: readonly T[]) => all.filter((each) => isMissing(each, there));
  const multisigs = missing(scripts);
  for (const { multisig } of multisigs) {
    if (multisig !== undefined) await rpc.change('addmultisigaddress', [multisig.signatures, multisig.keys]);
  }
  const plain = [...missing(watchOnly), ...multisigs.filter(({ multisig }) => multisig === undefined)];
  for (const [label, group] of byLabel(plain)) {
    const addresses = group.map(({ address }) => address);
    await rpc.change('importaddress', [addresses, label, false]);
  }
  return plain.length + multisigs.length;
}

/** The last import makes the node read the chain again, for all that came before too. */
async function importKeys(rpc: WalletRpc, { keys }: Wallet, there: ReadonlyMap<string, Listed>): Promise<number> {
  const missing = keys.filter(({ address }) => there.get(address)?.ismine !== true);
  const groups = byLabel(missing);
  for (const [at, [label, group]] of groups.entries()) {
    const isLast = at === groups.length - 1;
    await rpc.change('importprivkey', [group.map(({ key }) => key), label, isLast]);
  }
  return missing.length;
}

/** An import gives all of its addresses one label. */
const byLabel = <T extends { readonly label?: string | undefined }>(all: readonly T[]): [string, T[]][] =>
  [...Map.groupBy(all, ({ label = '' }) => label)].flatMap(([label, group]) =>
    inGroups(group, AT_ONCE).map((some): [string, T[]] => [label, some]),
  );

/**
 * The wallet, with the transactions of all its addresses. An import of keys that are all known, as after an interruption,
 * does not read the chain; importing a known address does.
 */
async function rescanned(name: string, rpc: WalletRpc): Promise<ReadonlyMap<string, Listed>> {
  const [first] = unsynchronized(await listAddresses(rpc));
  if (first !== undefined) await rpc.change('importaddress', [[first.address], first.account ?? '', true]);
  const listed = await listAddresses(rpc);
  const left = unsynchronized(listed).length;
  if (left > 0) throw new ImportIncomplete(name, `has not read the chain for ${left} addresses`);
  return listed;
}

/** Watch-only ones first: only of those it is recorded that importing them again reads the chain. */
const unsynchronized = (listed: ReadonlyMap<string, Listed>): Listed[] =>
  [...listed.values()]
    .filter(({ synchronized }) => !synchronized)
    .toSorted((one, other) => Number(one.ismine) - Number(other.ismine));

function refuseMissing(name: string, { keys, watchOnly, scripts }: Wallet, after: ReadonlyMap<string, Listed>) {
  const lost = [
    ...keys.filter(({ address }) => after.get(address)?.ismine !== true),
    ...[...watchOnly, ...scripts].filter((each) => isMissing(each, after)),
  ];
  const [first] = lost;
  if (first !== undefined) throw new ImportIncomplete(name, `lacks ${lost.length} addresses, such as ${first.address}`);
}
