import { defineError } from '../errors.ts';

export const ServersCrossed = defineError('ServersCrossed', 'usage', (server: string) => [
  `no order of points in time fits: the server of ${server} both reads from another server’s databases and is read by them`,
  'Restore backups, without --at.',
]);

/**
 * Computes by how many milliseconds each server's restore point follows that of the most downstream readers, so that
 * a source is restored to a later time than the components that read from it.
 *
 * Databases of one server get the same time: their commits share one log, in which a reader's follow those that it
 * read, so every prefix of the log is consistent. Throws `ServersCrossed` if two servers read from each other.
 */
export function computeRestorePointOffsetsByServer(
  serverByComponent: ReadonlyMap<string, string>,
  readerSourcePairs: readonly (readonly [string, string])[],
  apartSeconds: number,
): ReadonlyMap<string, number> {
  const links = readerSourcePairs.flatMap(([reader, source]) => {
    const from = serverByComponent.get(reader);
    const to = serverByComponent.get(source);
    return from === undefined || to === undefined || from === to ? [] : [{ reader, from, to }];
  });
  const getUpstreamServerChainLength = (server: string, visitedServers: readonly string[] = []): number =>
    Math.max(
      0,
      ...links
        .filter(({ from }) => from === server)
        .map(({ reader, to }) => {
          if (to === server || visitedServers.includes(to)) throw new ServersCrossed(reader);
          return getUpstreamServerChainLength(to, [...visitedServers, server]) + 1;
        }),
    );
  const depths = new Map(
    [...new Set(serverByComponent.values())].map((server) => [server, getUpstreamServerChainLength(server)]),
  );
  const maxDepth = Math.max(0, ...depths.values());
  return new Map([...depths].map(([server, depth]) => [server, (maxDepth - depth) * apartSeconds * 1000]));
}

/** Expands the lost components to all that must be restored too: their readers, and all on the same servers. */
export function expandLostComponents(
  lost: ReadonlySet<string>,
  serverByComponent: ReadonlyMap<string, string>,
  expandToReaders: (lost: ReadonlySet<string>) => ReadonlySet<string>,
): ReadonlySet<string> {
  const servers = new Set([...lost].map((id) => serverByComponent.get(id)));
  const more = expandToReaders(
    new Set([...lost, ...[...serverByComponent].flatMap(([id, at]) => (servers.has(at) ? [id] : []))]),
  );
  return more.size === lost.size ? lost : expandLostComponents(more, serverByComponent, expandToReaders);
}
