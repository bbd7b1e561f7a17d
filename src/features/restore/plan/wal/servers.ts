import type { Shell } from '../../../../cli/shell.ts';
import type { ComponentConfig } from '../../../../config/nodes.ts';
import { withoutSecrets } from '../../../../config/secrets.ts';
import { splitWords } from '../../../../io/postgres/shell-words.ts';
import { type Archive, readArchive } from '../../../../io/postgres/wal/archive.ts';
import { openBackrest, type Stanza } from '../../../../io/postgres/wal/backrest.ts';
import type { Loaded } from '../../../shared/context.ts';

/** A server whose log pgBackRest archives, as the config names it. */
export interface ArchivedServer extends Stanza {
  readonly data: string;
}

/** Undefined if the config names no archive for the component. */
export function archivedServer(
  components: Readonly<Record<string, ComponentConfig>>,
  component: string,
): ArchivedServer | undefined {
  const { postgres } = new Map(Object.entries(components)).get(component) ?? {};
  if (postgres?.pgbackrest === undefined) return undefined;
  return { ...postgres.pgbackrest, via: postgres.via === undefined ? [] : splitWords(postgres.via) };
}

/** Machines may use the same name for different servers. */
export const serverKey = ({ stanza, via }: Stanza): string => [...via, stanza].join(' ');

/** Rejects with `ArchiveUnusable`. */
export const archiveOf = (shell: Shell, { config }: Loaded, server: Stanza): Promise<Archive> =>
  readArchive(openBackrest(server, withoutSecrets(shell.env, config)));
