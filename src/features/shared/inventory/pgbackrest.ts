import type { SetNode } from '#config/nodes.ts';
import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { omitSecretVariables } from '#config/secrets.ts';
import { formatRepository } from '#core/sets/pgbackrest.ts';
import { createRepositoryJanitor, type Repository } from '#io/postgres/wal/repository.ts';
import { splitShellWords } from '#io/process/shell-words.ts';
import type { BaseContext } from '../context.ts';

export interface ConfiguredRepository extends Repository {
  /** The same for all databases of one server. Within a node, the config allows each stanza name only one `via`. */
  readonly server: string;
  readonly data: string;
  readonly fullEvery: number;
}

const WEEK_SECONDS = 7 * 86_400;

/** By component: the repositories of the databases that pgBackRest backs up for us. With `isOwn` false, of the others. */
export const getDatabaseRepositories = (
  { components }: SetNode,
  isOwn = true,
): ReadonlyMap<string, ConfiguredRepository> =>
  new Map(
    Object.entries(components).flatMap(([component, { postgres }]) => {
      if (postgres?.pgbackrest === undefined || (postgres.pgbackrest.backup === true) !== isOwn) return [];
      const { stanza, data, repo = 1, fullEvery = WEEK_SECONDS } = postgres.pgbackrest;
      const via = postgres.via === undefined ? [] : splitShellWords(postgres.via);
      return [[component, { stanza, data, repo, fullEvery, via, server: [...via, stanza].join(' ') }]];
    }),
  );

/** The repositories that only others fill. Results are kept by stanza, so a name that two servers have is left out. */
export function listArchives(node: SetNode): ConfiguredRepository[] {
  const others = [...getDatabaseRepositories(node, false).values()];
  const all = [...others, ...getDatabaseRepositories(node).values()];
  return others.filter(({ stanza, server }) => all.every((each) => each.stanza !== stanza || each.server === server));
}

/** By `formatRepository`. */
export function openRepositoryJanitors(ctx: Pick<BaseContext, 'childEnv' | 'signal'>, config: Config, name: string) {
  const node = config.nodes.filter(isSetNode).find((each) => each.name === name);
  const options = { environment: omitSecretVariables(ctx.childEnv, config), signal: ctx.signal };
  const all = node === undefined ? [] : [...getDatabaseRepositories(node).values()];
  return new Map(all.map((each) => [formatRepository(each), createRepositoryJanitor(config.network, each, options)]));
}
