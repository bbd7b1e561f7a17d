import { ComponentName } from '#core/names.ts';
import { splitPostgresHosts } from '#core/parsing/normalize-url.ts';
import {
  addSecret,
  type Discovery,
  type DiscoveryContext,
  type DiscoveryRequest,
  NodeNotFound,
} from '#features/setup/discover/discovery.ts';
import { createHttpCalls } from '#features/shared/ledgers/ledger-ports.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import type { Installation } from '#protocols/canton/installation.ts';
import { splice } from '#protocols/canton/splice/splice.ts';
import { createDirectReader } from '#protocols/readers/database-reader.ts';
import { type DiscoveredDatabase, findDatabases, setPassword } from './databases.ts';
import { readLiveInstallation } from './splice-installations.ts';
import { findIdentities, preferDump } from './validator.ts';

/** Describes the Canton nodes or the Splice validator whose databases are at `databaseUrls`. */
export async function discoverCanton(
  ctx: DiscoveryContext,
  request: DiscoveryRequest,
  databaseUrls: readonly string[],
  webUrls: readonly string[],
): Promise<Discovery> {
  const databases = await findDatabases(ctx, databaseUrls, request.via);
  const groups = groupIntoNodes(databases);
  if (webUrls.length > 1 || (webUrls.length === 1 && !(groups.length === 1 && groups.every(isValidator)))) {
    throw new NodeNotFound(
      'an http address goes only with the two databases of one Splice validator',
      'Give the databases of the validator app and its participant, or leave the http address out.',
    );
  }
  const files = new Map<string, string>();
  const nodes = [];
  const found = [];
  const installations: Record<string, Installation> = {};
  for (const [index, group] of groups.entries()) {
    const isSplice = isValidator(group);
    const participant = group.find(({ role }) => role === 'participant')?.identity ?? undefined;
    const isSynchronizer = group.some(({ role }) => role !== 'app' && role !== 'participant');
    const kind = isSplice ? 'validator' : isSynchronizer ? 'synchronizer' : 'participant';
    const name = `${kind}-${index + 1}`;
    const components = group.map((database) => {
      const component = isSplice && isSpliceApp(database) ? 'validator-app' : nameComponent(database, group);
      const source = findDeclaredSource(database, group);
      const settings = {
        ...((database.isAddedApp || (!isSplice && component !== database.role)) && { role: database.role }),
        ...(!isSplice && source !== undefined && { reads: nameComponent(source, group) }),
        ...(database.resumes?.['by'] !== undefined && { resumes: database.resumes }),
        postgres: toPostgresConfig(ctx, database.url, request.via, (password) =>
          addSecret(files, `${name}-${component}`, password),
        ),
      };
      return [component, settings] as const;
    });
    const openReader = (url: string) =>
      createDirectReader({ url, ...(request.via && { via: request.via }) }, splice, ctx.childEnv);
    const served = isSplice && (await findIdentities(ctx, request, { name, participant, url: webUrls[0] }, files));
    const keyHolder = group.find(({ role }) => role === 'participant');
    const identities = served && keyHolder ? await preferDump(served, openReader(keyHolder.url)) : served;
    const app = group.find(isSpliceApp);
    if (identities && app !== undefined) {
      const reader = openReader(app.url);
      installations[name] = (await readLiveInstallation(reader, identities.url, createHttpCalls(ctx.signal))) ?? {};
    }
    nodes.push({
      name,
      protocol: isSplice ? 'splice' : 'canton',
      every: '4 hours',
      ...(isSplice && {
        ...(participant !== undefined && { participant }),
        identities,
      }),
      components: Object.fromEntries(components),
    });
    if (group.some(({ prunes }) => prunes)) {
      const message = `${name} prunes its history. To keep old transactions in backups, add \`history: 7 years\` to \`retention\`: docs/ledger-history.md.`;
      ctx.report({ type: 'warning', message });
    }
    const parts = group.map((each) => `database ${each.name}`);
    found.push({ node: name, title: `${isSplice ? 'Splice' : 'Canton'} ${kind}`, parts });
  }
  const [, , namespace = ''] = databases.find(({ identity }) => identity)?.identity?.split('::') ?? [];
  const words = `canton network ${namespace.slice(4, 12)}`.toLowerCase().match(/[a-z0-9]+/g) ?? [];
  const postgresVersions = [...new Set(databases.map(({ major }) => major))];
  const hosts = request.via === undefined ? databases.map(({ url }) => parseConnection({ url }).host) : [];
  const sockets = hosts.filter((host) => host.startsWith('/'));
  const protocol = nodes[0]?.protocol ?? 'canton';
  return { protocol, network: words.join('-'), nodes, files, found, postgresVersions, sockets, installations };
}

/** A sequencer and its members must be backed up in order, so they are one node. Other participants are one each. */
function groupIntoNodes(databases: readonly DiscoveredDatabase[]): DiscoveredDatabase[][] {
  const participants = databases.filter(({ role }) => role === 'participant');
  const findSource = ({ name, readsFrom }: DiscoveredDatabase) => {
    const isOnlyCandidate = readsFrom.length === 0 && participants.length === 1;
    const source = participants.find(({ identity }) => isOnlyCandidate || readsFrom.includes(identity ?? ''));
    if (source !== undefined) return source;
    throw new NodeNotFound(
      `the participant of the app database ${name} was not found`,
      'Give the addresses of both databases: the app’s and its participant’s.',
    );
  };
  const owners = databases.map((each) => (each.role === 'app' ? findSource(each) : each));
  if (databases.some(({ role }) => role === 'sequencer')) return [[...databases]];
  return [...Map.groupBy(databases, (_, at) => participants.find((each) => each === owners[at])).values()];
}

function findDeclaredSource(
  database: DiscoveredDatabase,
  group: readonly DiscoveredDatabase[],
): DiscoveredDatabase | undefined {
  const { role, readsFrom } = database;
  if (role !== 'cantonbft') return group.find(({ identity }) => readsFrom.includes(identity ?? ''));

  const sequencers = group.filter((each) => each.role === 'sequencer');
  return sequencers.length > 1 ? findOwnSequencer(database, sequencers) : undefined;
}

/**
 * An orderer's database does not name its sequencer, but at most that sequencer's peers. Of several generations, its own
 * has nearly the same newest block. Failing that, the two databases have the same number in their names.
 */
function findOwnSequencer(
  { name, height = 0, ordererPeers = [] }: DiscoveredDatabase,
  sequencers: readonly DiscoveredDatabase[],
): DiscoveredDatabase | undefined {
  const candidates = sequencers.filter(({ identity }) => !ordererPeers.includes(identity ?? ''));
  if (candidates.length === 1) return candidates[0];

  const getDistance = (sequencer: DiscoveredDatabase): number => Math.abs((sequencer.height ?? 0) - height);
  if (areGenerations(candidates)) return candidates.toSorted((a, b) => getDistance(a) - getDistance(b))[0];

  const getNumbers = (text: string): string | undefined => text.match(/\d+/g)?.join();
  const [namesake, another] = candidates.filter((each) => getNumbers(each.name) === (getNumbers(name) ?? ''));
  return another === undefined ? namesake : undefined;
}

/** Whether there are several databases, and each has a serial of its own. */
const areGenerations = (peers: readonly Pick<DiscoveredDatabase, 'serial'>[]): boolean =>
  peers.length > 1 && new Set(peers.flatMap(({ serial }) => serial ?? [])).size === peers.length;

const isSpliceApp = ({ role, isAddedApp }: DiscoveredDatabase): boolean => role === 'app' && !isAddedApp;

function isValidator(databases: readonly DiscoveredDatabase[]): boolean {
  const group = databases.filter(({ isAddedApp }) => !isAddedApp);
  const apps = group.filter(isSpliceApp);
  if (apps.length < 2 || group.some(({ role }) => role === 'sequencer')) return apps.length === 1 && group.length === 2;
  throw new NodeNotFound(
    `the app databases ${apps.map(({ name }) => name).join(', ')} read from the same participant`,
    'Give the addresses of the app’s and the participant’s database that the validator uses.',
  );
}

const RESERVED_NAME = /^(identities|validator-app|app|participant|mediator|sequencer|cantonbft)(-\d+)?$/;

const toAppName = ({ name }: DiscoveredDatabase): string =>
  name
    .toLowerCase()
    .replaceAll('_', '-')
    .replace(/^wallet-(gateway-(?:signing|store)).*/, '$1');

function nameComponent(database: DiscoveredDatabase, group: readonly DiscoveredDatabase[]): string {
  const peers = group.filter(({ role }) => role === database.role);
  const name = toAppName(database);
  const isFree = !RESERVED_NAME.test(name) && peers.filter((each) => toAppName(each) === name).length === 1;
  if (database.isAddedApp && isFree && ComponentName.safeParse(name).success) return name;

  const findSerial = (each: DiscoveredDatabase) => ({ serial: each.serial ?? findDeclaredSource(each, group)?.serial });
  if (areGenerations(peers.map(findSerial))) return `${database.role}-${findSerial(database).serial}`;

  // An orderer gets the number of its sequencer, if each orderer has a sequencer of its own.
  const sources = new Set(peers.flatMap((each) => findDeclaredSource(each, group) ?? []));
  const sequencer = database.role === 'cantonbft' ? findDeclaredSource(database, group) : undefined;
  if (sequencer !== undefined && sources.size === peers.length)
    return nameComponent(sequencer, group).replace('sequencer', database.role);

  return peers.length === 1 ? database.role : `${database.role}-${peers.indexOf(database) + 1}`;
}

function toPostgresConfig(
  ctx: DiscoveryContext,
  url: string,
  via: string | undefined,
  hide: (password: string) => object,
) {
  const { password } = parseConnection({ url, ...(via !== undefined && { via }) });
  // A service starts in another folder. Behind `via`, the path is one of that other place.
  const absolute =
    via === undefined
      ? url.replace(/(?<=[?&]ssl(?:rootcert|cert|key)=)[^&]*/g, (path) =>
          encodeURIComponent(ctx.resolvePath(decodeURIComponent(path.replaceAll('+', ' ')))),
        )
      : url;
  // The config takes an address without a host only from a file.
  if (!URL.canParse(splitPostgresHosts(absolute).first))
    return { url: hide(absolute), ...(via !== undefined && { via }) };
  return {
    url: setPassword(absolute, ''),
    ...(password !== undefined && { password: hide(password) }),
    ...(via !== undefined && { via }),
  };
}
