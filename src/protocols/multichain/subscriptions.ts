import * as z from 'zod';
import { KeysDocument } from './document.ts';
import { unlessRefused, type WalletRpc } from './rpc.ts';
import { listAll } from './wallet.ts';

type Entities = Pick<KeysDocument, 'streams' | 'assets'>;

/** A stream or an asset, by the transaction that created it. `name`: the id again if it has none. */
export interface Subscription {
  readonly id: string;
  readonly name: string;
}

/** All streams and assets that a node knows. */
async function listEntities(rpc: WalletRpc): Promise<Entities> {
  const { streams, assets } = KeysDocument.shape;
  return {
    streams: await listAll(rpc, 'liststreams', streams.element),
    assets: await listAll(rpc, 'listassets', assets.element),
  };
}

const isSubscribed = (each: Readonly<Record<string, unknown>>): boolean => each['subscribed'] === true;

const selectSubscribed = ({ streams, assets }: Entities): Entities => ({
  streams: streams.filter(isSubscribed),
  assets: assets.filter(isSubscribed),
});

export const readSubscribed = async (rpc: WalletRpc): Promise<Entities> => selectSubscribed(await listEntities(rpc));

const flatten = ({ streams, assets }: Entities): Subscription[] => [
  ...streams.map(({ createtxid: id, name }) => ({ id, name: name ?? id })),
  ...assets.flatMap(({ issuetxid: id, name }) => (typeof id === 'string' ? [{ id, name: name ?? id }] : [])),
];

export interface MissingSubscriptions {
  /** The node knows them, and can subscribe. */
  readonly known: readonly Subscription[];
  /** Created in a block that the node does not have, or in none yet. */
  readonly unknown: readonly Subscription[];
}

export async function findMissingSubscriptions(rpc: WalletRpc, wanted: Entities): Promise<MissingSubscriptions> {
  const entities = await listEntities(rpc);
  const all = new Set(flatten(entities).map(({ id }) => id));
  const subscribed = new Set(flatten(selectSubscribed(entities)).map(({ id }) => id));
  const missing = flatten(wanted).filter(({ id }) => !subscribed.has(id));
  return { known: missing.filter(({ id }) => all.has(id)), unknown: missing.filter(({ id }) => !all.has(id)) };
}

/** Subscribes to those that the node knows. Resolves to what was missing before. */
export async function addSubscriptions(rpc: WalletRpc, wanted: Entities): Promise<MissingSubscriptions> {
  const missing = await findMissingSubscriptions(rpc, wanted);
  if (missing.known.length > 0) await rpc.change('subscribe', [missing.known.map(({ id }) => id)]);
  return missing;
}

/** With `autosubscribe` there can be thousands. */
const MAX_NAMES = 10;

export const joinNames = (all: readonly Pick<Subscription, 'name'>[]): string =>
  [...all.slice(0, MAX_NAMES).map(({ name }) => name), ...(all.length > MAX_NAMES ? ['…'] : [])].join(', ');

const Item = z.looseObject({ offchain: z.boolean().default(false), available: z.boolean().default(true) });

/** Of each stream. An item can show 16 kB of data, and a stream can have millions. */
const SAMPLED_ITEMS = 100;

export interface OffChainStream extends Subscription {
  /** Of the sampled items: how many the node does not have the data of. */
  readonly unavailable: number;
}

/** The subscribed streams that have off-chain items among their newest ones. */
export async function findOffChainStreams(rpc: WalletRpc): Promise<OffChainStream[]> {
  const streams = flatten({ streams: (await readSubscribed(rpc)).streams, assets: [] });
  const found: OffChainStream[] = [];
  for (const stream of streams) {
    const items = await unlessRefused(rpc.call('liststreamitems', [stream.id, false, SAMPLED_ITEMS], z.array(Item)));
    const offChain = (items ?? []).filter(({ offchain }) => offchain);
    const unavailable = offChain.filter(({ available }) => !available).length;
    if (offChain.length > 0) found.push({ ...stream, unavailable });
  }
  return found;
}
