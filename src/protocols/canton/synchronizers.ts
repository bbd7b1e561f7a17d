import type { QueryFacts } from '#core/ports.ts';
import type { FactQuery } from '#core/sets/facts.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { readSequencedTimestamps } from './positions.ts';
import { readUnlessPositionUnclear } from './relations.ts';

export const SEQUENCED_EVENT_QUERIES: readonly FactQuery[] = [
  { table: 'common_static_strings', columns: ['id', 'string'] },
  { table: 'common_sequenced_events', columns: ['physical_synchronizer_idx'], max: 'ts' },
];

/** The physical synchronizers from which a node has events. Empty if its tables do not say. */
export async function querySynchronizers(query: QueryFacts): Promise<string[]> {
  const facts = await query(SEQUENCED_EVENT_QUERIES);
  return readUnlessPositionUnclear(() => readSequencedTimestamps(facts))?.flatMap(({ scope }) => scope ?? []) ?? [];
}

export const buildSynchronizerNote = (ids: readonly string[]): Record<string, string> =>
  ids.length === 0 ? {} : { synchronizers: ids.join(' ') };

export const getBackupSynchronizers = ({ facts }: Pick<Manifest, 'facts'>, component: string): string[] =>
  facts[`${component}.synchronizers`]?.split(' ') ?? [];
