import type { PostgresConfig, SetNode } from '#config/nodes.ts';
import { isSetNode } from '#config/order.ts';
import { omitArchives } from '#config/sets/archives.ts';
import { formatSetId } from '#core/names.ts';
import { assertSetBelongsToNode } from '#features/restore/survey/choose-set.ts';
import { loadSetToRead, openComponentArtifact } from '#features/restore/survey/open-component.ts';
import { requireNamedOrOnlyNode } from '#features/shared/config.ts';
import { type BaseContext, type Context, findConfiguredContext, type VaultContext } from '#features/shared/context.ts';
import { resolveRdsSourceOrReason, toRdsComponent } from '#features/shared/databases/rds-database.ts';
import { resolvePostgresSource } from '#features/shared/nodes.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { streamDatabaseSql, streamDumpSql } from '#io/postgres/dumped-rows.ts';
import { listParticipants } from '#protocols/canton/ingestion.ts';

export interface SourceRequest {
  /** A dump, or `database` for the participant's own. Default: a backup. */
  readonly from?: string | undefined;
  /** The address of a restored copy. */
  readonly copyUrl?: string | undefined;
  readonly set?: string;
  readonly identity?: string;
  readonly node?: string;
  readonly component?: string | undefined;
}

/** A dump or a copy can be read without a config or vault. */
export type ExportContext = BaseContext | VaultContext;

export const hasVault = (ctx: ExportContext): ctx is VaultContext => 'openVault' in ctx;

export interface Source {
  /** For messages. */
  readonly title: string;
  readonly isOwnDatabase: boolean;
  /** Undefined if a dump or copy may be of any node. */
  readonly node: string | undefined;
  openSql(tables: readonly string[]): AsyncIterable<Uint8Array>;
}

export const OWN_DATABASE = 'database';

export async function openSource(ctx: ExportContext, request: SourceRequest): Promise<Source> {
  const { from, copyUrl, set, node } = request;
  const tools = { environment: ctx.childEnv };
  if ([from, copyUrl, set].filter((each) => each !== undefined).length > 1)
    throw new UsageError('only one source can be exported', 'Give one of --from, --from-env and --set.');
  if (from !== undefined && /^postgres(?:ql)?:\/\//.test(from))
    throw new UsageError('--from takes no address', 'Put it into an environment variable, and give --from-env NAME.');

  if (from === OWN_DATABASE) return openOwnDatabase(requireConfig(ctx), request);
  if (from === undefined && copyUrl === undefined) return openBackup(requireVault(ctx), request);

  // A mistyped name would hide the node's records.
  const config = hasVault(ctx) && ctx.access.vault === undefined ? ctx.findConfig()?.config : undefined;
  if (config !== undefined && node !== undefined) requireNamedOrOnlyNode(config, node);

  const openSql: Source['openSql'] = (tables) =>
    from === undefined
      ? streamDatabaseSql({ url: copyUrl ?? '' }, tables, tools)
      : streamDumpSql(ctx.resolvePath(from), tables, tools);
  return { title: from ?? 'a copy of the database', isOwnDatabase: false, node, openSql };
}

/** The participant in the config that the request names, or the only one. Throws `UsageError`. */
export function requireOwnParticipant(ctx: Context, request: SourceRequest): { node: SetNode; component: string } {
  const node = requireParticipantNode(ctx, request.node);
  return { node, component: requireParticipant(node.name, listParticipants(node.components), request.component) };
}

async function openOwnDatabase(ctx: Context, request: SourceRequest): Promise<Source> {
  const { node, component } = requireOwnParticipant(ctx, request);
  const database = await resolveDatabase(ctx, node, component);
  return {
    title: `the database of ${node.name}/${component}`,
    isOwnDatabase: true,
    node: node.name,
    openSql: (tables) => streamDatabaseSql(database, tables, { environment: ctx.childEnv }),
  };
}

async function openBackup(ctx: VaultContext, request: SourceRequest): Promise<Source> {
  assertSetBelongsToNode(request.node, request.set);
  const configured = ctx.access.vault === undefined ? ctx.findConfig()?.config.nodes : undefined;
  const [only, another] = listParticipantNodes(configured ?? []);
  const isImplied = only !== undefined && another === undefined && request.set?.includes('/') !== true;

  const { set } = await loadSetToRead(ctx, { ...(isImplied && { node: only.name }), ...request });
  const { node, seq, components } = set.manifest.value;
  const id = formatSetId(node, seq);
  const participants = components.flatMap((each) => (each.role === 'participant' ? each.component : []));
  const component = requireParticipant(`the backup ${id}`, participants, request.component);

  const { bytes } = await openComponentArtifact(ctx, { ...request, set: id }, component);
  return {
    title: `the backup ${id}`,
    isOwnDatabase: false,
    node,
    openSql: (tables) => streamDumpSql(bytes, tables, { environment: ctx.childEnv }),
  };
}

/** Undefined for a database in RDS. */
export const findPostgres = (node: SetNode, component: string): PostgresConfig | undefined =>
  Object.entries(node.components).find(([name]) => name === component)?.[1].postgres;

/** Rejects with `UsageError` if a database in RDS has no address or credentials. */
async function resolveDatabase(ctx: Context, node: SetNode, component: string): Promise<PostgresSource> {
  const postgres = findPostgres(node, component);
  if (postgres !== undefined) return resolvePostgresSource(ctx, postgres);

  const source = await resolveRdsSourceOrReason(ctx, toRdsComponent(node, component));
  if (typeof source !== 'string') return source;
  throw new UsageError(source, 'Give the component’s credentials as `positions`, or export a dump with --from FILE.');
}

export const listParticipantNodes = (nodes: Context['config']['nodes']): SetNode[] =>
  omitArchives(nodes)
    .filter(isSetNode)
    .filter(({ components }) => listParticipants(components).length > 0);

function requireParticipantNode({ config }: Context, name: string | undefined): SetNode {
  const nodes = listParticipantNodes(name === undefined ? config.nodes : [requireNamedOrOnlyNode(config, name)]);
  const [only, another] = nodes;
  if (only === undefined)
    throw new UsageError(`${name ?? 'the config'} has no Canton participant`, 'Name a node that has one, or a dump.');
  if (another === undefined) return only;

  const names = nodes.map((node) => node.name).join(', ');
  throw new UsageError('several nodes have a participant', `Name one with --node: ${names}.`);
}

function requireParticipant(owner: string, participants: readonly string[], name: string | undefined): string {
  const [only, another] = participants.filter((each) => each === (name ?? each));
  if (only !== undefined && another === undefined) return only;
  if (participants.length === 0)
    throw new UsageError(`${owner} has no Canton participant`, 'Name a node that has one with --node.');

  const problem = only === undefined ? `no participant ${name}` : 'several participants';
  throw new UsageError(`${owner} has ${problem}`, `Name one with --component: ${participants.join(', ')}.`);
}

function requireVault(ctx: ExportContext): VaultContext {
  if (hasVault(ctx)) return ctx;
  throw new UsageError('there is no config', 'Name it with --config FILE, or export a dump with --from FILE.');
}

function requireConfig(ctx: ExportContext): Context {
  const configured = findConfiguredContext(requireVault(ctx));
  if (configured !== undefined) return configured;
  throw new UsageError('--from database needs a config', 'Name it with --config FILE.');
}
