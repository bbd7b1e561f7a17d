import * as z from 'zod';
import type { Manifest } from '#core/sets/manifest.ts';
import { formatCount } from '#core/text/format-count.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getChannelId, hideRevocationCount } from './channel-record.ts';
import type { LightningRpc } from './rpc.ts';

/**
 * What closes a node's channels without its database. `emergency.recover` has the same records, but lightningd does not
 * write that file after a splice: until the channel's next update, it names a funding output that is spent.
 */
export interface ChannelBackups {
  /** One record per channel, from `staticbackup`, for `recoverchannel`. */
  readonly records: string[];
  /** A short digest of each channel's peer and funding output. It changes with a splice, but not with a payment. */
  readonly fundings: string[];
}

const Channels = z.object({
  channels: z.array(
    z.object({
      peer_id: z.string(),
      channel_id: z.string().optional(),
      funding_txid: z.string().optional(),
      funding_outnum: z.int().optional(),
    }),
  ),
});

const StaticBackup = z.object({ scb: z.array(z.string()) });

const DIGEST_LENGTH = 8;

export async function readChannelBackups(rpc: LightningRpc): Promise<ChannelBackups> {
  // In this order, a change between the two calls counts as not backed up.
  const { channels } = await rpc('listpeerchannels', {}, Channels);
  const { scb: records } = await rpc('staticbackup', {}, StaticBackup);

  // A channel that is still being negotiated has no record.
  const recorded = new Set(records.map(getChannelId));
  const fundings = channels
    .filter(({ channel_id: id = '' }) => recorded.has(id))
    .map((each) => sha256(Buffer.from(`${each.peer_id} ${each.funding_txid}:${each.funding_outnum}`)))
    .map((digest) => digest.slice(0, DIGEST_LENGTH));
  return { records: records.map(hideRevocationCount), fundings };
}

/** Says how many channels were opened or spliced since a backup. Undefined if none, or if the backup lists no fundings. */
export async function describeNewFundings(rpc: LightningRpc, facts: Manifest['facts']): Promise<string | undefined> {
  const stored = facts['settings.fundings'];
  if (stored === undefined) return undefined;

  const known = new Set(stored.split(' '));
  const added = (await readChannelBackups(rpc)).fundings.filter((funding) => !known.has(funding));
  return added.length === 0 ? undefined : formatCount(added.length, 'opened or spliced channel');
}
