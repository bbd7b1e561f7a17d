import { formatBytes } from '#core/text/format-bytes.ts';
import type { RemoveResult } from '#features/restore/apply/remove.ts';
import type { RemovableDatabase } from '#features/restore/survey/leftover-databases.ts';

/** A table row for each leftover database: its name, when it may be removed, and the command that removes it. */
export const renderLeftoverRows = (leftovers: readonly RemovableDatabase[]): [string, string][] =>
  leftovers.map(({ database, bytes, when, remove }, index) => {
    // The databases of one restore share a command.
    const isLast = index === leftovers.findLastIndex((each) => each.removable && each.remove === remove);
    const size = bytes === null ? '' : `, ${formatBytes(bytes)}`;
    return ['old database', `${database}${size}, can be removed ${when}${isLast ? `: ${remove}` : ''}`];
  });

export const formatRemovedDatabases = ({ databases }: RemoveResult): string[] =>
  databases.map(({ database, bytes }) => `${database} is removed${bytes === null ? '' : `: ${formatBytes(bytes)}`}.`);
