import type { SetNode } from '../../config/nodes.ts';
import { isSetNode } from '../../config/order.ts';
import type { Config } from '../../config/schema.ts';
import { omitSecretVariables } from '../../config/secrets.ts';
import type { ManagedVolumeSnapshot, VolumeJanitor } from '../../core/sets/volumes.ts';
import { splitShellWords } from '../../io/postgres/shell-words.ts';
import { createRepositoryJanitor, type Repository } from '../../io/postgres/wal/repository.ts';
import type { BaseContext } from './context.ts';
import { openVolumeJanitor } from './node-snapshots.ts';

export interface ConfiguredRepository extends Repository {
  /** The same for all databases of one server. Within a node, the config allows each stanza name only one `via`. */
  readonly server: string;
  readonly data: string;
  readonly fullEvery: number;
}

const WEEK_SECONDS = 7 * 86_400;

/** By component: the repositories of the databases that pgBackRest backs up. */
export const getDatabaseRepositories = ({ components }: SetNode): ReadonlyMap<string, ConfiguredRepository> =>
  new Map(
    Object.entries(components).flatMap(([component, { postgres }]) => {
      if (postgres?.pgbackrest?.backup !== true) return [];
      const { stanza, data, repo = 1, fullEvery = WEEK_SECONDS } = postgres.pgbackrest;
      const via = postgres.via === undefined ? [] : splitShellWords(postgres.via);
      return [[component, { stanza, data, repo, fullEvery, via, server: [...via, stanza].join(' ') }]];
    }),
  );

type JanitorContext = Pick<BaseContext, 'childEnv' | 'signal'>;

/** Opens a janitor for each repository of a node. */
export function openRepositoryJanitors({ childEnv, signal }: JanitorContext, config: Config, name: string) {
  const node = config.nodes.filter(isSetNode).find((each) => each.name === name);
  const repositories = node === undefined ? [] : [...getDatabaseRepositories(node).values()];
  const options = { environment: omitSecretVariables(childEnv, config), signal };
  const byServer = new Map(repositories.map((each) => [each.server, each]));
  return [...byServer.values()].map((each) => createRepositoryJanitor(config.network, each, options));
}

/** Opens what lists and deletes a node's volume snapshots and pgBackRest backups. Undefined if it has neither. */
export async function openPhysicalBackupJanitor(
  ctx: JanitorContext,
  config: Config,
  name: string,
): Promise<VolumeJanitor | undefined> {
  const volumes = await openVolumeJanitor(ctx, config, name);
  const janitors = openRepositoryJanitors(ctx, config, name);
  if (janitors.length === 0) return volumes;
  if (volumes !== undefined) janitors.push(volumes);
  const owners = new Map<ManagedVolumeSnapshot, VolumeJanitor>();
  return {
    list: async (node) => {
      const places = new Set<string>();
      owners.clear();
      for (const janitor of janitors) {
        const listing = await janitor.list(node);
        for (const place of listing.places) places.add(place);
        for (const each of listing.snapshots) owners.set(each, janitor);
      }
      return { places, snapshots: [...owners.keys()] };
    },
    remove: async (backup) => owners.get(backup)?.remove(backup),
  };
}
