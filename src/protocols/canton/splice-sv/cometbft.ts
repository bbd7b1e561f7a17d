import { toInstant } from '#core/names.ts';
import type { Captured } from '#core/sets/receipts.ts';
import type { Fetched, LocalFetchPorts } from '../../contracts/fetched.ts';
import { describeSnapshotCall, formatVolumeLocation, parseVolumeReading } from '../../schema/volumes.ts';
import type { SvNode } from './schema.ts';

/** Returns the component that snapshots CometBFT's volume, or none if the config has no `cometbft`. */
export function listCometbftComponents({ cometbft }: SvNode): Fetched[] {
  if (cometbft === undefined) return [];
  const at = formatVolumeLocation(cometbft);
  const captureVolumeSnapshot = async (ports: LocalFetchPorts): Promise<Captured> => {
    if (ports.snapshot === undefined) throw new TypeError('nothing can take a snapshot of a volume here');
    const startedAt = toInstant(ports.now());
    const { bytes, content, notes } = await ports.snapshot(cometbft);
    return {
      startedAt,
      artifacts: [await ports.store(bytes, { name: '.json', content })],
      endedAt: toInstant(ports.now()),
      reading: parseVolumeReading(bytes),
      versions: {},
      notes,
    };
  };
  return [
    {
      component: 'cometbft',
      source: { kind: 'volume', at },
      call: describeSnapshotCall(cometbft),
      onAws: { elsewhere: { kind: 'volume', at } },
      volume: cometbft,
      capture: captureVolumeSnapshot,
    },
  ];
}
