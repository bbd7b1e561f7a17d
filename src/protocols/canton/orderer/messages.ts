import { formatCount } from '#core/text/format-count.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { getSilenceSeconds, type HangCause } from './restart.ts';

// The sentences that `backup`, `status`, the plan, the run and restore tests share.

export const ORDERER_GUIDE = 'docs/protocols/synchronizer.md';

export const CANNOT_START_GUIDE = `${ORDERER_GUIDE}#if-a-sequencer-cannot-start`;

const HANG_CAUSES: Readonly<Record<HangCause, string>> = {
  'unknown-topology': 'its orderer is past a topology change that the sequencer has not seen',
  'successor-at-epoch-end':
    'its orderer is at the last block of an epoch, and the sequencer has had no topology change since the upgrade',
  'topology-change-in-gap': 'an epoch with a topology change ends among the blocks that its orderer lacks',
  'own-event-pruned': 'it is pruned up to its own last event, so it stops at the next topology change',
};

export const describeHang = (sequencer: string, cause: HangCause): string =>
  `${sequencer} cannot ${cause === 'own-event-pruned' ? 'continue' : 'start'} ordering: ${HANG_CAUSES[cause]}`;

export const describeSilence = (missingBlocks: number): string =>
  `drops every request for about ${formatSeconds(getSilenceSeconds(missingBlocks))}`;

export const describeMissingBlocks = (sequencer: string, missingBlocks: number): string =>
  `the orderer of ${sequencer} lacks ${formatCount(missingBlocks, 'block')}`;

export const NO_TOPOLOGY_CHANGE =
  'Until a ping succeeds, make no topology change, such as a new party, DAR or key: it can stop the synchronizer permanently';

export const ALLOCATE_PARTY = 'Allocate a party on the upgraded synchronizer';

export const SAFE_LAYOUTS =
  'Keep the orderer in the sequencer’s database, put both on one RDS instance, volume or pgBackRest server, or dump both from one machine';
