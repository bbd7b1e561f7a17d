import { Instant } from '../../core/names.ts';
import type { Captured } from '../../core/sets/receipts.ts';
import type { Fetched, LocalFetchPorts } from '../fetched.ts';
import { snapshotCallOf, volumePlace, volumeReading } from '../volumes.ts';
import type { SvNode } from './schema.ts';

/** CometBFT's volume. Empty if the config does not name it. */
export function cometbftOf({ cometbft }: SvNode): Fetched[] {
  if (cometbft === undefined) return [];
  const at = volumePlace(cometbft);
  const capture = async (ports: LocalFetchPorts): Promise<Captured> => {
    if (ports.snapshot === undefined) throw new TypeError('nothing can take a snapshot of a volume here');
    const startedAt = instant(ports.now());
    const { bytes, content, notes } = await ports.snapshot(cometbft);
    return {
      startedAt,
      artifacts: [await ports.store(bytes, { name: '.json', content })],
      endedAt: instant(ports.now()),
      ...{ reading: volumeReading(bytes), versions: {}, notes },
    };
  };
  return [
    {
      component: 'cometbft',
      source: { kind: 'volume', at },
      call: snapshotCallOf(cometbft),
      onAws: { elsewhere: { kind: 'volume', at } },
      volume: cometbft,
      capture,
    },
  ];
}

const instant = (at: Date): Instant => Instant.parse(at.toISOString());
