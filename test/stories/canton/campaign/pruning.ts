import { pollUntilDefined } from '#test/support/processes.ts';
import type { Network } from './network.ts';

const IS_OWN_EVENT_PRUNED =
  'SELECT ts >= (SELECT max(ts) FROM common_sequenced_events) AS pruned FROM sequencer_lower_bound';

/** Members acknowledge their events once a minute. After that, the sequencer's own last event limits the pruning. */
export async function pruneUpToOwnEvent(network: Network): Promise<void> {
  const client = await network.getServer('sequencer').connect(network.getName('sequencer'));
  const prune = async () => {
    await network.ping();
    await network.prune();
    const { rows } = await client.query<{ pruned: boolean }>(IS_OWN_EVENT_PRUNED);
    return rows[0]?.pruned === true || undefined;
  };

  try {
    await pollUntilDefined(prune, 'the pruning of the sequencer’s own last event', 10_000);
  } finally {
    await client.end();
  }
}
