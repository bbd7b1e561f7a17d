import { listChainCompanionNodes } from '#config/chain/payloads.ts';
import { PLAIN_DUMP } from '#io/postgres/dumps/pglite-dump.ts';
import { type IsolatedServer, startIsolatedPglite, startIsolatedPostgres } from '#io/postgres/servers/isolated.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import type { VaultContext } from '../../shared/context.ts';
import type { ServerSpec } from '../contracts/set-test.ts';

/** Starts a temporary server for a dump of `node`, with its data in `dir`. */
export async function startDrillServer(
  ctx: VaultContext,
  node: string,
  { component, content, major }: ServerSpec,
  dir: string | undefined,
): Promise<IsolatedServer> {
  // Plain dumps come from PGlite, which may be newer than the installed PostgreSQL.
  if (content === PLAIN_DUMP) return startIsolatedPglite();
  const config = ctx.access.vault === undefined ? ctx.findConfig() : undefined;
  const tools = config && findToolsFolder(config, node, component);
  return startIsolatedPostgres({
    environment: ctx.childEnv,
    signal: ctx.signal,
    ...(major !== undefined && { major }),
    ...(tools !== undefined && { tools }),
    ...(dir !== undefined && { dir }),
  });
}

/** The config's `tools` for a component. Undefined if there are none, or if the node was removed from the config. */
function findToolsFolder({ config, path }: LoadedConfig, node: string, component: string): string | undefined {
  const found = [...config.nodes, ...listChainCompanionNodes(config)].find(({ name }) => name === node);
  const parts = found !== undefined && 'components' in found ? found.components : undefined;
  const tools = Object.entries(parts ?? {}).find(([name]) => name === component)?.[1]?.postgres?.tools;
  return tools === undefined ? undefined : path(tools);
}
