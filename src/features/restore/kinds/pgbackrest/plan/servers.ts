import type { ComponentConfig } from '#config/nodes.ts';
import { type Stanza } from '#io/postgres/wal/backrest.ts';
import { splitShellWords } from '#io/process/shell-words.ts';

/** A server whose log pgBackRest archives, as the config names it. */
export interface ArchivedServer extends Stanza {
  readonly data: string;
}

/** Undefined if the config names no archive for the component. */
export function findPgBackRestConfig(
  components: Readonly<Record<string, ComponentConfig>>,
  component: string,
): ArchivedServer | undefined {
  const { postgres } = new Map(Object.entries(components)).get(component) ?? {};
  if (postgres?.pgbackrest === undefined) return undefined;
  return { ...postgres.pgbackrest, via: postgres.via === undefined ? [] : splitShellWords(postgres.via) };
}

/** Identifies a server. Includes `via`, because different machines may use the same stanza name. */
export const getServerKey = ({ stanza, via }: Stanza): string => [...via, stanza].join(' ');
