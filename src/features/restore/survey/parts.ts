import type { AnyNode, SetNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import { getRestoreAgeLimit } from '#config/restore/restore-policy.ts';
import { selectLedgerNodes } from '#config/sets/archives.ts';
import { ignoreError } from '#core/errors.ts';
import { ComponentName, type NodeName } from '#core/names.ts';
import type { QueryFacts } from '#core/ports.ts';
import { listAffectedPartsReadersFirst, type PartRef } from '#core/restore/network-plan.ts';
import type { Invariant, Reading } from '#core/sets/positions.ts';
import type { Vault } from '#core/vault.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { openSnapshotWithoutNotes } from '#io/postgres/sessions/snapshot.ts';
import { createValidatingPositionReader } from '#protocols/readers/position-reader.ts';
import { getProtocol, getSetLedger } from '#protocols/registry.ts';
import { hasOwnRecords } from '#protocols/schema/resumes.ts';
import { NotADocument, UnknownFormat } from '#vault/logs/documents.ts';
import { findNewestSetSeq, readManifest } from '#vault/logs/manifests.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { prepareNodeWithCapturedNameFallback } from '../shared/prepare-stopped.ts';
import type { AgeLimit } from './stored-sets.ts';

/** A database of a node in the config. */
export interface ConfiguredPart extends PartRef {
  readonly node: NodeName;
  readonly component: ComponentName;
  readonly config: SetNode;
}

/** The databases of all nodes whose ledger compares positions. An archive counts only if `restored` names it or a part of it. */
export const listConfiguredDatabasesWithInvariants = (
  { config }: LoadedConfig,
  restored?: Iterable<string>,
): ConfiguredPart[] =>
  selectLedgerNodes(config, restored).flatMap((node) => {
    if (isChainNode(node) || getProtocol(node.protocol).laws.length === 0) return [];
    return Object.entries(node.components).map(([component, { role = component, reads, resumes }]) => ({
      id: `${node.name}/${component}`,
      node: node.name,
      component: ComponentName.parse(component),
      role,
      config: node,
      reads: reads && `${node.name}/${reads}`,
      ...(hasOwnRecords({ resumes }) && { hasOwnRecords: true }),
    }));
  });

export const listInvariants = (parts: readonly ConfiguredPart[]): Invariant[] => [
  ...new Set(parts.flatMap(({ config }) => getProtocol(config.protocol).laws)),
];

/** The parts whose positions matter if those with these ids go back, in the safe order for reading them. */
export const listAffectedDatabases = (parts: readonly ConfiguredPart[], ids: ReadonlySet<string>): ConfiguredPart[] =>
  listAffectedPartsReadersFirst(parts, listInvariants(parts), ids).flatMap(
    (id) => parts.find((part) => part.id === id) ?? [],
  );

/** Resolves names of the form `NODE` or `NODE/COMPONENT` to part ids. Throws `UsageError`. */
export function resolvePartIds(parts: readonly ConfiguredPart[], names: readonly string[]): ReadonlySet<string> {
  return new Set(
    names.flatMap((name) => {
      const matching = parts.filter(({ id, node }) => name === id || name === node);
      if (matching.length > 0) return matching.map(({ id }) => id);
      const known =
        parts.length === 0
          ? 'The config has none that could be compared.'
          : `Name a node or one of ${parts.map(({ id }) => id).join(', ')}.`;
      throw new UsageError(`the config has no database ${name}`, known);
    }),
  );
}

/** Returns a node's limit for the age of sets. A limit from the config is never waived. */
export const getSetAgeLimit = (node: SetNode): AgeLimit => ({
  policy: getRestoreAgeLimit(node),
  isOwnLimit: 'maxSetAge' in node && node.maxSetAge !== undefined,
});

/** Resolves a node's databases, even if it is stopped: names then come from its newest manifest. */
export async function prepareNodeWithNewestSetFallback(
  ctx: LoadedConfig,
  node: AnyNode,
  vault: Vault,
): Promise<PreparedNode> {
  const newest = await readManifest(vault, node.name, await findNewestSetSeq(vault, node.name)).catch(
    ignoreError(NotADocument, UnknownFormat),
  );
  return (await prepareNodeWithCapturedNameFallback(ctx, node, vault, newest)).node;
}

/** Runs queries in one database snapshot. Rejects with a subclass of `CaptureFailed`. */
export async function withDatabaseSnapshot<T>(
  source: PostgresSource,
  environment: Readonly<Record<string, string | undefined>>,
  work: (query: QueryFacts) => Promise<T>,
): Promise<T> {
  await using snapshot = await openSnapshotWithoutNotes(parseConnection(source), { environment });
  return await work(snapshot.queryFacts);
}

/** Reads a part's current position. Rejects if the database certainly belongs to something else. */
export function readCurrentPosition(
  part: Pick<ConfiguredPart, 'component' | 'role'>,
  { protocol, node }: Pick<PreparedNode, 'protocol' | 'node'>,
  query: QueryFacts,
): Promise<Reading> {
  return createValidatingPositionReader(protocol, part, getSetLedger(node.protocol).getIdentity?.(node))(query);
}
