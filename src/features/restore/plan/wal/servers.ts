import type { ComponentConfig } from '../../../../config/nodes.ts';
import { splitShellWords } from '../../../../io/postgres/shell-words.ts';
import { type Archive, readArchiveRecoverableSpans } from '../../../../io/postgres/wal/archive.ts';
import { createPgBackRestClient, type Stanza } from '../../../../io/postgres/wal/backrest.ts';
import type { Context } from '../../../shared/context.ts';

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

/** Reads what pgBackRest has archived of a server. Rejects with `ArchiveUnusable`. */
export const readServerArchive = (ctx: Context, server: Stanza, timeline?: number): Promise<Archive> =>
  readArchiveRecoverableSpans(createPgBackRestClient(server, ctx.childEnv), timeline);
