import * as z from 'zod';
import { tryParseJson } from '#core/parsing/json.ts';
import type { Counter, Reading } from '#core/sets/positions.ts';
import { StoredAccess } from '#core/storage/file-access.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { NodeFiles } from '../shared/node-files.ts';
import { readUnlessDamaged } from '../shared/readings.ts';
import { derivePrivateKeyAddress, deriveScriptAddress } from './addresses.ts';
import { KeysDamaged } from './errors.ts';
import { WalletInfo } from './wallet-lock.ts';

/** `Artifact.content` of the stored document. */
export const KEYS_CONTENT = 'multichain-keys-json';

const Bytes = z.string().regex(/^(?:[0-9a-f]{2})+$/);

/**
 * The response of `getblockchainparams`. Fields that addresses depend on are validated; the rest are passed through.
 */
export const ChainParameters = z.looseObject({
  'chain-name': z.string(),
  'genesis-hash': z.string().min(1),
  'address-pubkeyhash-version': Bytes,
  'address-scripthash-version': Bytes,
  'private-key-version': Bytes,
  'address-checksum-value': Bytes.length(8),
});

/** The response of `getlastblockinfo`. */
export const Block = z.looseObject({ hash: z.string().min(1), height: z.int().min(0) });

const Labelled = z.object({ address: z.string().min(1), label: z.string().optional() });

const Multisig = z.object({ signatures: z.int().min(1), keys: z.array(Bytes).min(1) });

/** An address's balance per asset, as `getmultibalances` returns it. */
export const Balance = z.array(z.looseObject({ assetref: z.string().optional(), qty: z.number() }));
export type Balance = z.infer<typeof Balance>;

/** The captured wallet. It holds plain-text private keys, so it is stored encrypted and never written anywhere else. */
export const KeysDocument = z.object({
  format: z.literal('ledgerhold/multichain-keys/1'),
  parameters: ChainParameters,
  lastBlock: Block,
  /** An ancestor of `lastBlock` that no race between miners replaces. Backups of earlier releases lack it. */
  settledBlock: Block.optional(),
  /** `getinfo`, `getruntimeparams` and `getwalletinfo`. The first and the last are empty for a damaged wallet. */
  node: z.looseObject({}),
  runtime: z.looseObject({ handshakelocal: z.string().optional() }),
  wallet: WalletInfo,
  /** `copied`: the key is also in the wallet of this set's `state`. `unlisted`: the node does not list the address. */
  keys: z
    .array(
      Labelled.extend({ key: z.string().min(1), copied: z.boolean().optional(), unlisted: z.boolean().optional() }),
    )
    .min(1),
  /** Addresses whose keys the node does not have, so the capture does not protect them. */
  watchOnly: z.array(Labelled),
  /** Addresses of redeem scripts. `multisig` holds the arguments for `addmultisigaddress`. */
  scripts: z.array(Labelled.extend({ script: Bytes, multisig: Multisig.optional() })),
  /** Explicit permissions of the wallet's addresses, as `listpermissions` returns them. */
  permissions: z.array(z.looseObject({})),
  /** Subscribed streams and assets, identified by the transaction that created them. */
  streams: z.array(z.looseObject({ createtxid: z.string(), name: z.string().nullish() })),
  assets: z.array(z.looseObject({ issuetxid: z.string().nullish(), name: z.string().nullish() })),
  /** Balances of the addresses that have one, at `lastBlock` or slightly later. */
  balances: z.record(z.string(), Balance),
  /** Where a new node may find the chain, as HOST:PORT. Backups of earlier releases lack this and `files`. */
  seeds: z.array(z.string()).optional(),
  files: NodeFiles.optional(),
  /** The owners and modes of the data folder and of `files`. Backups of earlier releases lack it. */
  access: StoredAccess.optional(),
});
export type KeysDocument = z.infer<typeof KeysDocument>;

/** Throws `KeysDamaged` unless every key and script matches its address. Error messages never contain a key. */
export function parseKeysDocument(bytes: Uint8Array): KeysDocument {
  const parsed = KeysDocument.safeParse(tryParseJson(bytes));
  if (!parsed.success)
    throw new KeysDamaged(`${parsed.error.issues[0]?.path.join('.') || 'the file'} has an unexpected format`);
  const { keys, scripts, parameters } = parsed.data;
  const wrong =
    keys.find(({ key, address }) => derivePrivateKeyAddress(key, parameters) !== address) ??
    scripts.find(({ script, address }) => deriveScriptAddress(script, parameters) !== address);
  if (wrong !== undefined) throw new KeysDamaged(`what is stored for ${wrong.address} belongs to another address`);
  return parsed.data;
}

/** Reads the node's identity and counters from a stored document. A damaged document gives the status `unknown`. */
export const parseKeysReading = (bytes: Uint8Array): Reading =>
  readUnlessDamaged(KeysDamaged, () => toKeysReading(parseKeysDocument(bytes)));

/** Name of the counter of private keys. A wallet never loses a key, so a later capture has at least as many. */
export const KEY_COUNT = 'private-keys';

/**
 * Counts the addresses owned by a copied wallet. The counter's scope is the digest of the address list, as by
 * `sort | sha256sum`, so it is only compared with counters for the same addresses.
 */
export const buildKeyCountScopedByAddresses = (addresses: readonly string[], source: string): Counter => ({
  name: KEY_COUNT,
  unit: 'offset',
  value: String(addresses.length),
  source,
  scope: `addresses ${sha256(
    Buffer.from(
      addresses
        .toSorted()
        .map((address) => `${address}\n`)
        .join(''),
    ),
  )}`,
});

/** A node's identity is the address that it uses in handshakes with its peers. */
export function toKeysReading({
  runtime,
  lastBlock,
  keys,
}: Pick<KeysDocument, 'runtime' | 'lastBlock' | 'keys'>): Reading {
  const copied = keys.filter((key) => key.copied === true).map(({ address }) => address);
  return {
    status: 'known',
    role: 'keys',
    identity: runtime.handshakelocal || null,
    counters: [
      { name: 'height', unit: 'block', value: String(lastBlock.height), source: 'getlastblockinfo' },
      { name: KEY_COUNT, unit: 'offset', value: String(keys.length), source: 'dumpprivkey' },
      ...(copied.length === 0 ? [] : [buildKeyCountScopedByAddresses(copied, 'dumpprivkey')]),
    ],
  };
}
