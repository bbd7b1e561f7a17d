import type { Layout } from '#core/sets/layout.ts';
import { formatVolumeLocation } from '#protocols/schema/volumes.ts';
import type { ComponentConfig, SetNode } from '../nodes.ts';

/** Which databases of a node are in one snapshot or physical backup. */
export function getLayout(node: SetNode): Layout {
  const entries = Object.entries(node.components);
  const servers = entries.flatMap(([component, config]) => {
    const server = getServer(config);
    return server === undefined ? [] : [[component, server] as const];
  });

  return {
    components: entries.map(([component, { role = component, reads }]) => ({ component, role, reads })),
    servers: new Map(servers),
  };
}

/** Undefined for a dump. */
function getServer({ postgres, rds, rdsCluster }: ComponentConfig): string | undefined {
  if (postgres === undefined) return `rds ${rds ?? rdsCluster}`;
  if (postgres.pgbackrest?.backup === true) return `pgbackrest ${postgres.via} ${postgres.pgbackrest.stanza}`;

  const { volume } = postgres;
  if (volume === undefined) return undefined;
  return `volume ${'context' in volume ? volume.context : ''} ${formatVolumeLocation(volume)}`;
}
