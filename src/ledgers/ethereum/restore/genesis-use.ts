import type { GenesisUse } from '#core/chain/genesis-use.ts';
import { readMark, updateMark } from './datadir.ts';
import { type ImportGenesis, NETWORK_GENESIS } from './import-genesis.ts';
import type { PreparedImport } from './import-job.ts';

/** Notes in the data directory which genesis has imported these blocks, if any, because a later run does not see them. */
export async function noteGenesisUse(
  { places: { datadir }, firstGenesis }: PreparedImport,
  { name }: ImportGenesis,
  from: number,
  last: number,
): Promise<void> {
  const first = Math.max(from, 1);
  const { genesisUse: noted = [{ first: 1, last: first - 1, genesis: firstGenesis.name }] } = await readMark(datadir);
  const earlier = noted.map((use) => ({ ...use, last: Math.min(use.last, first - 1, last) })).filter(hasBlocks);

  const previous = earlier.at(-1);
  const uses =
    previous?.genesis === name ? earlier.with(-1, { ...previous, last }) : [...earlier, { first, last, genesis: name }];
  await updateMark(datadir, { genesisUse: uses.filter(hasBlocks) });
}

const hasBlocks = ({ first, last }: GenesisUse): boolean => first <= last;

/** Empty if the client has refused no block, or if the network's genesis has imported them all. */
export async function readGenesisUse(datadir: string): Promise<GenesisUse[]> {
  const { genesisUse = [] } = await readMark(datadir);
  return genesisUse.every(({ genesis }) => genesis === NETWORK_GENESIS) ? [] : genesisUse;
}
