import type { RestorePlan } from './plan.ts';

/**
 * A source in this state gets the events that it lacks from its peers, so a reader may be ahead of it.
 *
 * - `seen`: only if the reader fits a peer that survives.
 * - `confirmed`: the peers cannot be read, and the operator has confirmed that they have the events.
 */
export type PeerHelp = 'seen' | 'confirmed';

/** With `--accept`, the operator confirms that the peers which cannot be read have survived. */
export const UNSEEN_PEERS = 'unseen-peers';

export const PEER_HELP_NOTES: Readonly<Record<PeerHelp, string>> = {
  seen: 'it catches up from its surviving peers, so its members are not restored',
  confirmed: 'it catches up from peers that you have confirmed, so its members are not restored',
};

/** By the id of each component that catches up from its peers. */
export function listPlannedPeerHelp(plans: readonly RestorePlan[]): Map<string, PeerHelp> {
  const found = new Map<string, PeerHelp>();
  for (const { node, components } of plans)
    for (const { component, peerHelp } of components)
      if (peerHelp !== undefined) found.set(`${node}/${component}`, peerHelp);
  return found;
}

/** Whether every component of the plan catches up from its peers. */
export const isCoveredByPeers = (plan: RestorePlan): boolean =>
  plan.components.every(({ peerHelp }) => peerHelp !== undefined);

/** What such a plan loses. */
export const LOCAL_CHANGES_LOSS =
  'only what was changed on the restored sequencers themselves since the backup, such as new keys, the addresses of peers and pruning schedules';
