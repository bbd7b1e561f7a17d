import type { FoundDatabase } from '../../../features/restore/apply/left-databases.ts';
import type { RemoveResult } from '../../../features/restore/remove.ts';
import { formatBytes } from '../../../features/shared/format.ts';

/** A table row for each leftover database: its name, when it may be removed, and the command that removes it. */
export const leftRows = (left: readonly (FoundDatabase & { readonly remove: string })[]): [string, string][] =>
  left.map(({ database, bytes, removable, when, remove }) => {
    const size = bytes === null ? '' : `, ${formatBytes(bytes)}`;
    return ['left over', `${database}${size}, may go ${when}${removable ? `: ${remove}` : ''}`];
  });

export const renderRemoved = ({ databases }: RemoveResult): string[] =>
  databases.map(({ database, bytes }) => `${database} is removed${bytes === null ? '' : `: ${formatBytes(bytes)}`}.`);
