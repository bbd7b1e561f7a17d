import { splitPostgresHosts } from '#core/parsing/normalize-url.ts';
import type { ConcurrentDumps } from '#core/sets/dump-jobs.ts';
import { sortIntoWaves } from '#core/sets/waves.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { ComponentConfig, SetNode } from '../nodes.ts';
import { getComponents } from '../order.ts';
import { getLayout } from '../sections/layout.ts';
import { getQuiesceStatus } from '../sections/topology.ts';

/** A part that is undefined is in a secret, and may equal any other. */
interface Login {
  readonly server?: string | undefined;
  readonly user?: string | undefined;
}

/**
 * Counts the other dumps of a component's wave that may use its server and its role. `urls` are the resolved addresses by
 * component, as far as they are known. Undefined if there are none, or if the node has `dumpJobs: 1`.
 */
export function countConcurrentDumps(
  node: SetNode,
  component: string,
  urls: ReadonlyMap<string, { readonly url: string }> = new Map(),
): ConcurrentDumps | undefined {
  if (node.dumpJobs === 1) return undefined;

  const { waves } = sortIntoWaves(getComponents(node, []), getProtocol(node.protocol), getQuiesceStatus(node));
  const wave: readonly string[] = waves.find((each) => each.includes(component)) ?? [];
  const { servers } = getLayout(node);
  const isDumped = (name: string): boolean => node.archiveOf !== undefined || !servers.has(name);

  const dumps = Object.entries(node.components).filter(([name]) => wave.includes(name) && isDumped(name));
  const logins = new Map(dumps.map(([name, config]) => [name, getLogin(config, urls.get(name)?.url)]));
  const own = logins.get(component) ?? {};
  logins.delete(component);

  const onServer = [...logins.values()].filter(({ server }) => mayBeEqual(server, own.server));
  const ofRole = onServer.filter(({ user }) => mayBeEqual(user, own.user));
  return onServer.length === 0 ? undefined : { server: onServer.length, role: ofRole.length };
}

const mayBeEqual = (one: string | undefined, other: string | undefined): boolean =>
  one === undefined || other === undefined || one === other;

function getLogin({ postgres, rds, rdsCluster }: ComponentConfig, resolvedUrl: string | undefined): Login {
  if (postgres === undefined) return { server: rds ?? rdsCluster };

  const address = resolvedUrl ?? postgres.url;
  const url = typeof address === 'string' ? URL.parse(splitPostgresHosts(address).first) : null;
  if (url === null) return {};

  const host = url.hostname.replace(/^(?:127\.0\.0\.1|\[::1\])$/, 'localhost');
  return { server: `${host}:${url.port === '' ? 5432 : url.port}`, user: url.username };
}
