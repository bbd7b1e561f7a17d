import * as z from 'zod';
import type { Counter, Reading } from '../../core/sets/positions.ts';
import { sha256 } from '../../io/digest.ts';
import { addressOfKey, addressOfScript } from './addresses.ts';
import { KeysDamaged } from './errors.ts';
import { WalletInfo } from './wallet-lock.ts';

/** What `Artifact.content` says of the stored document. */
export const KEYS_CONTENT = 'multichain-keys-json';

const Bytes = z.string().regex(/^(?:[0-9a-f]{2})+$/);

/** Of `getblockchainparams`, what addresses depend on; the rest is kept as it comes. */
export const ChainParameters = z.looseObject({
  'chain-name': z.string(),
  'genesis-hash': z.string().min(1),
  'address-pubkeyhash-version': Bytes,
  'address-scripthash-version': Bytes,
  'private-key-version': Bytes,
  'address-checksum-value': Bytes.length(8),
});

/** Of `getlastblockinfo`. */
export const Block = z.looseObject({ hash: z.string().min(1), height: z.int().min(0) });

const Labelled = z.object({ address: z.string().min(1), label: z.string().optional() });

const Multisig = z.object({ signatures: z.int().min(1), keys: z.array(Bytes).min(1) });

/** What an address has, by asset, as `getmultibalances` says it. */
export const Balance = z.array(z.looseObject({ assetref: z.string().optional(), qty: z.number() }));
export type Balance = z.infer<typeof Balance>;

/** The captured wallet. Private keys stand in it in clear: it is stored encrypted, and is never written elsewhere. */
export const KeysDocument = z.object({
  format: z.literal('ledgerhold/multichain-keys/1'),
  parameters: ChainParameters,
  lastBlock: Block,
  /** `getinfo`, `getruntimeparams` and `getwalletinfo`. The first and the last are empty for a damaged wallet. */
  node: z.looseObject({}),
  runtime: z.looseObject({ handshakelocal: z.string().optional() }),
  wallet: WalletInfo,
  /** `copied`: the wallet in the full state of the same set has this key too. `unlisted`: only that one has the address. */
  keys: z
    .array(
      Labelled.extend({ key: z.string().min(1), copied: z.boolean().optional(), unlisted: z.boolean().optional() }),
    )
    .min(1),
  /** Their keys are elsewhere, and not in here. */
  watchOnly: z.array(Labelled),
  /** Addresses of redeem scripts. `multisig`: what `addmultisigaddress` is given for them. */
  scripts: z.array(Labelled.extend({ script: Bytes, multisig: Multisig.optional() })),
  /** Explicit permissions of these addresses, as `listpermissions` says them. */
  permissions: z.array(z.looseObject({})),
  /** Subscribed ones, by the transaction that created them. */
  streams: z.array(z.looseObject({ createtxid: z.string(), name: z.string().nullish() })),
  assets: z.array(z.looseObject({ issuetxid: z.string().nullish(), name: z.string().nullish() })),
  /** Of the addresses that have any, at `lastBlock` or a little later. */
  balances: z.record(z.string(), Balance),
});
export type KeysDocument = z.infer<typeof KeysDocument>;

/** Throws `KeysDamaged` unless every key and every script belongs to its address. No message holds a key. */
export function readKeys(bytes: Uint8Array): KeysDocument {
  const parsed = KeysDocument.safeParse(jsonIn(bytes));
  if (!parsed.success)
    throw new KeysDamaged(`${parsed.error.issues[0]?.path.join('.') || 'the whole'} is not as written`);
  const { keys, scripts, parameters } = parsed.data;
  const wrong =
    keys.find(({ key, address }) => addressOfKey(key, parameters) !== address) ??
    scripts.find(({ script, address }) => addressOfScript(script, parameters) !== address);
  if (wrong !== undefined) throw new KeysDamaged(`what is stored for ${wrong.address} belongs to another address`);
  return parsed.data;
}

/** What the stored document says of the node. */
export function keysReading(bytes: Uint8Array): Reading {
  try {
    return readingOf(readKeys(bytes));
  } catch (error) {
    if (error instanceof KeysDamaged) return { status: 'unknown', reason: error.message };
    throw error;
  }
}

/** Counter of private keys. A wallet never loses one, so what is read last has at least as many. */
export const KEY_COUNT = 'private-keys';

/**
 * Counts the own addresses of a copied wallet. Its scope is their digest, as `sort | sha256sum` makes it of a list of them. So it
 * can only be compared with that of the same addresses.
 */
export const copiedCounter = (addresses: readonly string[], source: string): Counter => ({
  ...{ name: KEY_COUNT, unit: 'offset', value: String(addresses.length), source },
  scope: `addresses ${sha256(
    Buffer.from(
      addresses
        .toSorted()
        .map((address) => `${address}\n`)
        .join(''),
    ),
  )}`,
});

/** A node is known by the address that it greets its peers with. */
export function readingOf({ runtime, lastBlock, keys }: Pick<KeysDocument, 'runtime' | 'lastBlock' | 'keys'>): Reading {
  const copied = keys.filter((key) => key.copied === true).map(({ address }) => address);
  return {
    ...{ status: 'known', role: 'keys', identity: runtime.handshakelocal || null },
    counters: [
      { name: 'height', unit: 'block', value: String(lastBlock.height), source: 'getlastblockinfo' },
      { name: KEY_COUNT, unit: 'offset', value: String(keys.length), source: 'dumpprivkey' },
      ...(copied.length === 0 ? [] : [copiedCounter(copied, 'dumpprivkey')]),
    ],
  };
}

function jsonIn(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(new TextDecoder().decode(bytes));
  } catch {
    // A parser's error quotes the document.
    return undefined;
  }
}
