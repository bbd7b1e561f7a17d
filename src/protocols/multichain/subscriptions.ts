import * as z from 'zod';
import { KeysDocument } from './document.ts';
import { ignoreRefusedCall, type WalletRpc } from './rpc.ts';
import { listAllPages } from './wallet.ts';

type StreamsAndAssets = Pick<KeysDocument, 'streams' | 'assets'>;

/** A stream or an asset. `id` is the transaction that created it; `name` falls back to the id. */
export interface Subscription {
  readonly id: string;
  readonly name: string;
}

/** All streams and assets that a node knows. */
async function listStreamsAndAssets(rpc: WalletRpc): Promise<StreamsAndAssets> {
  const { streams, assets } = KeysDocument.shape;
  return {
    streams: await listAllPages(rpc, 'liststreams', streams.element),
    assets: await listAllPages(rpc, 'listassets', assets.element),
  };
}

const isSubscribed = (streamOrAsset: Readonly<Record<string, unknown>>): boolean =>
  streamOrAsset['subscribed'] === true;

const selectSubscribed = ({ streams, assets }: StreamsAndAssets): StreamsAndAssets => ({
  streams: streams.filter(isSubscribed),
  assets: assets.filter(isSubscribed),
});

export const listSubscribedStreamsAndAssets = async (rpc: WalletRpc): Promise<StreamsAndAssets> =>
  selectSubscribed(await listStreamsAndAssets(rpc));

const toSubscriptionList = ({ streams, assets }: StreamsAndAssets): Subscription[] => [
  ...streams.map(({ createtxid: id, name }) => ({ id, name: name ?? id })),
  ...assets.flatMap(({ issuetxid: id, name }) => (typeof id === 'string' ? [{ id, name: name ?? id }] : [])),
];

export interface MissingSubscriptions {
  /** Streams and assets that the node knows, so it can subscribe to them. */
  readonly known: readonly Subscription[];
  /** Streams and assets created in a block that the node does not have, or not confirmed yet. */
  readonly unknown: readonly Subscription[];
}

export async function findMissingSubscriptions(
  rpc: WalletRpc,
  wanted: StreamsAndAssets,
): Promise<MissingSubscriptions> {
  const entities = await listStreamsAndAssets(rpc);
  const all = new Set(toSubscriptionList(entities).map(({ id }) => id));
  const subscribed = new Set(toSubscriptionList(selectSubscribed(entities)).map(({ id }) => id));
  const missing = toSubscriptionList(wanted).filter(({ id }) => !subscribed.has(id));
  return { known: missing.filter(({ id }) => all.has(id)), unknown: missing.filter(({ id }) => !all.has(id)) };
}

/** Subscribes to the wanted streams and assets that the node knows. Resolves to those that were missing before. */
export async function subscribeToKnownMissingEntities(
  rpc: WalletRpc,
  wanted: StreamsAndAssets,
): Promise<MissingSubscriptions> {
  const missing = await findMissingSubscriptions(rpc, wanted);
  if (missing.known.length > 0) await rpc.callOnce('subscribe', [missing.known.map(({ id }) => id)]);
  return missing;
}

/** Limits the names in a message, because with `autosubscribe` there can be thousands. */
const MAX_NAMES = 10;

export const joinFirstTenNames = (subscriptions: readonly Pick<Subscription, 'name'>[]): string =>
  [
    ...subscriptions.slice(0, MAX_NAMES).map(({ name }) => name),
    ...(subscriptions.length > MAX_NAMES ? ['…'] : []),
  ].join(', ');

const Item = z.looseObject({ offchain: z.boolean().default(false), available: z.boolean().default(true) });

/** Items sampled per stream. An item can return 16 kB of data, and a stream can have millions. */
const SAMPLED_ITEMS = 100;

export interface OffChainStream extends Subscription {
  /** Number of sampled items whose data the node does not have. */
  readonly unavailable: number;
}

/** The subscribed streams that have off-chain items among their newest ones. */
export async function findOffChainStreams(rpc: WalletRpc): Promise<OffChainStream[]> {
  const streams = toSubscriptionList({ streams: (await listSubscribedStreamsAndAssets(rpc)).streams, assets: [] });
  const found: OffChainStream[] = [];
  for (const stream of streams) {
    const items = await ignoreRefusedCall(
      rpc.call('liststreamitems', [stream.id, false, SAMPLED_ITEMS], z.array(Item)),
    );
    const offChain = (items ?? []).filter(({ offchain }) => offchain);
    const unavailable = offChain.filter(({ available }) => !available).length;
    if (offChain.length > 0) found.push({ ...stream, unavailable });
  }
  return found;
}
