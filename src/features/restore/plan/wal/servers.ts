import type { CliContext } from '../../../../cli/command.ts';
import type { ComponentConfig } from '../../../../config/nodes.ts';
import { omitSecretVariables } from '../../../../config/secrets.ts';
import { splitShellWords } from '../../../../io/postgres/shell-words.ts';
import { type Archive, readArchive } from '../../../../io/postgres/wal/archive.ts';
import { openBackrest, type Stanza } from '../../../../io/postgres/wal/backrest.ts';
import type { LoadedConfig } from '../../../shared/config.ts';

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
  return { ...postgres.pgbackrest, via: postgres.via === undefined ? [] : splitShellWords(postgres.via) };
}

/** Machines may use the same name for different servers. */
export const serverKey = ({ stanza, via }: Stanza): string => [...via, stanza].join(' ');

/** Rejects with `ArchiveUnusable`. */
export const archiveOf = (shell: CliContext, { config }: LoadedConfig, server: Stanza): Promise<Archive> =>
  readArchive(openBackrest(server, omitSecretVariables(shell.env, config)));
