import { explainStateUnfit } from '#core/chain/stored-state.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { readFreeBytes } from '#local/disk/disk.ts';
import { describeDatabaseFormat } from '#protocols/ethereum/restore/storage.ts';
import { readMark } from './datadir.ts';
import type { ChainRestore } from './import-job.ts';
import { hasStagedState } from './unpack-state.ts';

/** Clients compress blocks to no less than this, with their indexes. A lower bound refuses no restore that would fit. */
const MIN_SHARE_OF_BLOCK_BYTES = 1 / 4;

/** Says how much room is missing, if the data directory's disk is certainly too small. */
export async function explainLackOfRoom(
  {
    client,
    version,
    places,
    records,
    states,
    ancientFolder,
  }: Pick<ChainRestore, 'client' | 'version' | 'places' | 'ancientFolder' | 'records' | 'states'>,
  readFree: (path: string) => Promise<number> = readFreeBytes,
): Promise<string | undefined> {
  const { reached } = await readMark(places.datadir);
  const database = describeDatabaseFormat(client, places.args);
  const needs = { database, version, lastBlock: records.at(-1)?.end.number ?? 0, needsPrivateState: false };
  const fitting = states?.found.find((each) => explainStateUnfit(each.state, needs) === undefined)?.state;
  const state = reached === undefined ? fitting : undefined;
  const needed = records
    .filter(({ start }) => start.number > (reached ?? state?.head.number ?? -1))
    .reduce(
      (sum, { file }) => sum + Math.min(file.size, file.blockBytes * MIN_SHARE_OF_BLOCK_BYTES),
      // What an interrupted restore has unpacked takes that room now, and is used or removed first.
      hasStagedState(places.datadir) ? 0 : (state?.archive.plain.size ?? 0),
    );
  const free = await readFree(places.datadir);
  const freeForOldBlocks = ancientFolder === undefined ? 0 : await readFree(ancientFolder);
  if (free + freeForOldBlocks >= needed) return undefined;
  return `${places.datadir} has ${formatBytes(free)} free, and the chain needs at least ${formatBytes(Math.ceil(needed))}`;
}
