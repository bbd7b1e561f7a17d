import { formatCount } from '#core/text/format-count.ts';
import { ImportIncomplete } from './errors.ts';
import type { WalletRpc } from './rpc.ts';
import { type ListedAddress, listWalletAddresses, splitIntoGroups, type Wallet } from './wallet.ts';

export interface Imported {
  /** Numbers of keys and of other addresses that were imported. */
  readonly keys: number;
  readonly others: number;
  /** Total number of addresses in the wallet, including those it had before. */
  readonly size: number;
}

/** A rescan reads the whole chain, and the node responds only when it is done. */
export const RESCAN_TIMEOUT_MS = 24 * 3_600_000;

/** Small enough for a node to import well within the usual timeout. */
const IMPORT_BATCH_SIZE = 500;

/**
 * Imports the keys and addresses that the node is missing, and resolves once it has rescanned the chain for all of
 * them. Rejects with `ImportIncomplete`, or an error of `rpc`; a rerun resumes. The timeout of `rpc` must cover a
 * rescan.
 */
export async function importMissingEntries(name: string, rpc: WalletRpc, wallet: Wallet): Promise<Imported> {
  const before = await listWalletAddresses(rpc);
  const others = await importKeylessAddresses(rpc, wallet, before);
  const keys = await importMissingKeysWithRescan(rpc, wallet, before);
  const after = await listRescannedAddresses(name, rpc);
  assertImportComplete(name, wallet, after);
  return { keys, others, size: after.size };
}

type Watched = Pick<Wallet['scripts'][number], 'address' | 'multisig'>;

/** A node that only watches a multisig address cannot sign for it. */
const isAddressOrMultisigScriptMissing = (
  { address, multisig }: Watched,
  existing: ReadonlyMap<string, ListedAddress>,
): boolean => (multisig === undefined ? !existing.has(address) : existing.get(address)?.hex === undefined);

/** Imports watch-only and multisig addresses without a rescan. One rescan for all addresses follows later. */
async function importKeylessAddresses(
  rpc: WalletRpc,
  { watchOnly, scripts }: Wallet,
  existing: ReadonlyMap<string, ListedAddress>,
): Promise<number> {
  const selectEntriesMissingFromWallet = <T extends Watched>(entries: readonly T[]) =>
    entries.filter((each) => isAddressOrMultisigScriptMissing(each, existing));
  const multisigs = selectEntriesMissingFromWallet(scripts);
  for (const { multisig } of multisigs) {
    if (multisig !== undefined) await rpc.callOnce('addmultisigaddress', [multisig.signatures, multisig.keys]);
  }
  const plain = [
    ...selectEntriesMissingFromWallet(watchOnly),
    ...multisigs.filter(({ multisig }) => multisig === undefined),
  ];
  for (const [label, group] of splitIntoBatchesByLabel(plain)) {
    const addresses = group.map(({ address }) => address);
    await rpc.callOnce('importaddress', [addresses, label, false]);
  }
  return plain.length + multisigs.length;
}

/** Only the last batch triggers a rescan, which also covers everything imported before it. */
async function importMissingKeysWithRescan(
  rpc: WalletRpc,
  { keys }: Wallet,
  existing: ReadonlyMap<string, ListedAddress>,
): Promise<number> {
  const missing = keys.filter(({ address }) => existing.get(address)?.ismine !== true);
  const groups = splitIntoBatchesByLabel(missing);
  for (const [at, [label, group]] of groups.entries()) {
    const isLast = at === groups.length - 1;
    await rpc.callOnce('importprivkey', [group.map(({ key }) => key), label, isLast]);
  }
  return missing.length;
}

/** Splits entries into batches that share a label, because one import call takes only one label. */
const splitIntoBatchesByLabel = <T extends { readonly label?: string | undefined }>(
  entries: readonly T[],
): [string, T[]][] =>
  [...Map.groupBy(entries, ({ label = '' }) => label)].flatMap(([label, group]) =>
    splitIntoGroups(group, IMPORT_BATCH_SIZE).map((some): [string, T[]] => [label, some]),
  );

/**
 * Rescans the chain if any address still needs it, and returns the wallet's addresses. Re-importing known keys, as
 * after an interruption, does not trigger a rescan, but re-importing a known address does.
 */
async function listRescannedAddresses(name: string, rpc: WalletRpc): Promise<ReadonlyMap<string, ListedAddress>> {
  const [first] = listAddressesNeedingRescan(await listWalletAddresses(rpc));
  if (first !== undefined) await rpc.callOnce('importaddress', [[first.address], first.account ?? '', true]);
  const listed = await listWalletAddresses(rpc);
  const remaining = listAddressesNeedingRescan(listed).length;
  if (remaining > 0)
    throw new ImportIncomplete(name, `has not rescanned for ${formatCount(remaining, 'address', 'addresses')}`);
  return listed;
}

/** Addresses that still need a rescan, watch-only ones first: only re-importing those is known to trigger one. */
const listAddressesNeedingRescan = (listed: ReadonlyMap<string, ListedAddress>): ListedAddress[] =>
  [...listed.values()]
    .filter(({ synchronized }) => !synchronized)
    .toSorted((one, other) => Number(one.ismine) - Number(other.ismine));

function assertImportComplete(
  nodeName: string,
  { keys, watchOnly, scripts }: Wallet,
  addressesAfterImport: ReadonlyMap<string, ListedAddress>,
) {
  const lost = [
    ...keys.filter(({ address }) => addressesAfterImport.get(address)?.ismine !== true),
    ...[...watchOnly, ...scripts].filter((each) => isAddressOrMultisigScriptMissing(each, addressesAfterImport)),
  ];
  const [first] = lost;
  if (first !== undefined)
    throw new ImportIncomplete(
      nodeName,
      `lacks ${formatCount(lost.length, 'address', 'addresses')}, such as ${first.address}`,
    );
}
