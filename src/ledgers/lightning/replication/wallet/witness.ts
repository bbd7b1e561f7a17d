/** By row id: the numbers of a channel's next local and remote commitments. Unlike `data_version`, no start raises them. */
export type ChannelStates = ReadonlyMap<string, readonly [local: number, remote: number]>;

export type WalletState =
  | { readonly kind: 'empty' }
  | { readonly kind: 'unread'; readonly why: string; readonly isInCommit?: boolean }
  | { readonly kind: 'read'; readonly nodeId: string | undefined; readonly channels: ChannelStates };

/** The note in which a backup records the states that it has seen. They can prove a database too old, never the newest. */
export const WITNESS_NOTE = 'channelStates';

export const formatChannelStates = (channels: ChannelStates): string =>
  [...channels].map(([id, indexes]) => [id, ...indexes].join(':')).join(' ');

export const parseChannelStates = (note: string): ChannelStates =>
  new Map(
    [...note.matchAll(/(\d+):(\d+):(\d+)/g)].map(([, id = '', local, remote]) => [id, [Number(local), Number(remote)]]),
  );

/** Describes a channel of which `found` has an older state than `seen`. */
export function findOlderChannel(found: ChannelStates, seen: ChannelStates): string | undefined {
  for (const [id, [local, remote]] of seen) {
    const own = found.get(id);
    // A channel that has revoked no state may have been forgotten, as when it was never funded.
    if (own === undefined && Math.max(local, remote) > 1) return `channel ${id} is missing`;
    if (own !== undefined && (own[0] < local || own[1] < remote))
      return `channel ${id} is at commitments ${own.join('/')} instead of ${local}/${remote}`;
  }
  return undefined;
}

/** What the backups know about a node's database. */
export interface Witness {
  readonly nodeId: string | undefined;
  readonly hasChannels: boolean;
  readonly channels: ChannelStates;
}

/** Completes "the database" with the reason why lightningd must not start on it. Undefined if nothing proves that. */
export function explainUnfitWallet(state: WalletState, witness: Witness): string | undefined {
  if (state.kind === 'unread') return undefined;
  if (state.kind === 'empty') return 'is missing or empty';
  if (state.nodeId !== undefined && state.nodeId !== witness.nodeId) return `belongs to another node, ${state.nodeId}`;
  if (state.channels.size === 0 && witness.hasChannels) return 'has no channel, although the node had some';
  const older = findOlderChannel(state.channels, witness.channels);
  return older && `is older than what a backup has seen: ${older}`;
}
