import type { CliContext } from '../../../cli/command.ts';
import type { SetNode } from '../../../config/nodes.ts';
import { isChainNode } from '../../../config/order.ts';
import { getRestorePolicy } from '../../../config/restore-policy.ts';
import { omitSecretVariables } from '../../../config/secrets.ts';
import { defineError, LedgerholdError } from '../../../core/errors.ts';
import { ComponentName, type NodeName } from '../../../core/names.ts';
import type { QueryFacts } from '../../../core/ports.ts';
import type { Part } from '../../../core/restore/fit.ts';
import { listAffectedParts, type PartRef } from '../../../core/restore/network-plan.ts';
import { listComponentRestores, listFitTimes, type RestoreEntry } from '../../../core/restore/restore-log.ts';
import type { Invariant, Reading } from '../../../core/sets/positions.ts';
import type { Vault } from '../../../core/vault.ts';
import { type PostgresSource, parseConnection } from '../../../io/postgres/connection.ts';
import { type Promotion, queryPromotion } from '../../../io/postgres/replication/promotion.ts';
import { openSnapshot } from '../../../io/postgres/sessions/snapshot.ts';
import { getProtocol, getSetLedger } from '../../../protocols/registry.ts';
import { mapConcurrent } from '../../../vault/concurrency.ts';
import { NotADocument, UnknownFormat } from '../../../vault/documents.ts';
import { findNewestSetSeq, readManifest } from '../../../vault/manifests.ts';
import { readRestoreEntries } from '../../../vault/restores.ts';
import type { SetReport } from '../../../vault/verify/verify.ts';
import { positionsOf } from '../../backup/capture/positions.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { restoresOn } from '../apply/marks.ts';
import {
  type AgeLimit,
  addSetStates,
  type JudgedParts,
  readStoredSets,
  type Stored,
  type SurveyOptions,
} from './network/stored-sets.ts';
import { prepareStopped } from './prepare-stopped.ts';

/** A component that survives cannot be compared with what would be restored. */
export const PositionUnread = defineError('PositionUnread', 'unknown', (part: string, why: string) => [
  `${part} survives, but its position cannot be read: ${why}`,
  `Let its database answer, or name it with --lost if it is lost too.`,
]);

/** A database of a node in the config. */
export interface ConfiguredPart extends PartRef {
  readonly node: NodeName;
  readonly component: ComponentName;
  readonly config: SetNode;
}

/** The databases of all nodes whose ledger compares positions. */
export const configuredParts = ({ config }: LoadedConfig): ConfiguredPart[] =>
  config.nodes.flatMap((node) => {
    if (isChainNode(node) || getProtocol(node.protocol).laws.length === 0) return [];
    return Object.entries(node.components).map(([component, { role = component, reads }]) => {
      const name = ComponentName.parse(component);
      return {
        id: `${node.name}/${component}`,
        node: node.name,
        component: name,
        role,
        config: node,
        ...(reads !== undefined && { reads: `${node.name}/${reads}` }),
      };
    });
  });

export const lawsOf = (parts: readonly ConfiguredPart[]): Invariant[] => [
  ...new Set(parts.flatMap(({ config }) => getProtocol(config.protocol).laws)),
];

/** The ids of parts that `NODE` and `NODE/COMPONENT` mean. Throws `UsageError`. */
export function partsNamed(parts: readonly ConfiguredPart[], names: readonly string[]): ReadonlySet<string> {
  return new Set(
    names.flatMap((name) => {
      const meant = parts.filter(({ id, node }) => name === id || name === node);
      if (meant.length > 0) return meant.map(({ id }) => id);
      const known =
        parts.length === 0
          ? 'The config has none that could be compared.'
          : `Name a node or one of ${parts.map(({ id }) => id).join(', ')}.`;
      throw new UsageError(`the config has no database ${name}`, known);
    }),
  );
}

/** All that a choice needs, and the problems of sets that a person has accepted, by set. */
export interface Surveyed extends JudgedParts {
  /** The proof of each set. */
  readonly reports: ReadonlyMap<string, SetReport>;
  /** Parts that survive and whose position cannot be read, and why. They cannot be chosen as they are. */
  readonly unread: ReadonlyMap<string, string>;
}

/** Reads the sets of all parts, and the positions of those that survive, as far as they count. */
export async function survey(
  shell: CliContext,
  loaded: LoadedConfig,
  configured: readonly ConfiguredPart[],
  lost: ReadonlySet<string>,
  options: SurveyOptions,
): Promise<Surveyed> {
  const counting = listAffectedParts(configured, lawsOf(configured), lost).flatMap((id) => {
    return configured.find((part) => part.id === id) ?? [];
  });
  const stored = await readStoredSets(new Set(counting.map(({ node }) => node)), options, loaded.config.aws);
  const nodes = new Map<string, PreparedNode>();
  const logs = new Map<string, readonly RestoreEntry[]>();
  for (const { node, config } of counting) {
    if (nodes.has(node)) continue;
    nodes.set(node, await preparedNode(loaded, config, options.vault));
    logs.set(node, await readRestoreEntries(options.vault, node, options.publicKeys));
  }
  const present = new Map<string, Present>();
  const look = async (part: ConfiguredPart): Promise<void> => {
    const { id, node } = part;
    const prepared = nodes.get(node);
    if (prepared === undefined) return;
    const known = { prepared, isLost: lost.has(id), sets: stored.get(node) ?? [] };
    const { restored = [], ...now } = await presentOf(shell, loaded, part, known);
    // The vault remembers a restore also after its old databases were removed.
    const recorded = listComponentRestores(part.component, logs.get(node) ?? []);
    const { promotion } = now;
    // Without `restore check`, only the server itself knows of its promotion.
    const isKnown = promotion === undefined || recorded.some(({ at }) => at >= promotion.at);
    const promoted = isKnown ? [] : [{ ...promotion, set: '' }];
    present.set(id, { ...now, restored: [...restored, ...recorded, ...promoted] });
  };
  // Each of these may be silent until the connection times out.
  await mapConcurrent(
    counting.filter(({ id }) => lost.has(id)),
    look,
  );
  // Readers first, because the network goes on meanwhile.
  for (const part of counting) if (!lost.has(part.id)) await look(part);
  const bare = configured.map(({ id, node, component, role, reads, config }) => {
    // The others stay as they are, and nothing is compared with them.
    const { states, restored } = present.get(id) ?? {
      states: [{ choice: { kind: 'stay' }, at: options.now.getTime() }],
    };
    const fitted = listFitTimes(component, logs.get(node) ?? []);
    return { id, node, component, role, reads, states, fitted, ...(restored && { restored }), ...readAgeLimit(config) };
  });
  const judged = addSetStates(bare, stored, { ...options, laws: lawsOf(configured), lost });
  const reports = [...stored.values()].flat().map(({ report }) => [report.set, report] as const);
  const unread = [...present].flatMap(([id, { unread: why }]) => (why === undefined ? [] : [[id, why] as const]));
  return { ...judged, reports: new Map(reports), unread: new Map(unread) };
}

/** A limit in the config is the operator's own, and always applies. */
export const readAgeLimit = (node: SetNode): AgeLimit => ({
  policy: getRestorePolicy(node),
  isOwnLimit: 'maxSetAge' in node && node.maxSetAge !== undefined,
});

/** A node that may be stopped. */
export async function preparedNode(loaded: LoadedConfig, node: SetNode, vault: Vault): Promise<PreparedNode> {
  const newest = await readManifest(vault, node.name, await findNewestSetSeq(vault, node.name)).catch(
    (error: unknown) => {
      if (error instanceof NotADocument || error instanceof UnknownFormat) return undefined;
      throw error;
    },
  );
  return (await prepareStopped(loaded, node, vault, newest)).node;
}

/** What a part is now, and its earlier restores. */
interface Present extends Pick<Part, 'states' | 'restored'> {
  /** Why its position cannot be read, though it survives. */
  readonly unread?: string;
  readonly promotion?: Promotion;
}

interface Known {
  readonly prepared: PreparedNode;
  readonly isLost: boolean;
  readonly sets: readonly Stored[];
}

async function presentOf(
  shell: CliContext,
  loaded: LoadedConfig,
  part: ConfiguredPart,
  { prepared, isLost, sets }: Known,
): Promise<Present> {
  const source = prepared.databases.get(part.component);
  const environment = omitSecretVariables(shell.env, loaded.config);
  const stay = { choice: { kind: 'stay' }, at: shell.clock.now().getTime() } as const;
  const unread = (why: string): Present => ({
    states: [{ ...stay, against: `its position cannot be read: ${why}` }],
    unread: why,
  });
  // In RDS: only the time counts.
  if (source === undefined) return { states: isLost ? [] : [stay] };
  try {
    const marks = await restoresOn(source, { environment });
    const restored = marks.flatMap(({ set, artifact, at }) => {
      const artifacts = sets.find(({ candidate }) => candidate.id === set)?.ends.get(part.component)?.artifacts;
      return artifacts?.some(({ sha256 }) => sha256 === artifact) === true ? [{ at: Date.parse(at), set }] : [];
    });
    if (isLost) return { states: [], restored };
    const reading = await withSnapshot(source, environment, (ask) => readingNow(part, prepared, ask));
    if (reading.status === 'unknown') return unread(reading.reason);
    const promotion = await queryPromotion(source, { environment });
    return { states: [{ ...stay, reading }], restored, ...(promotion && { promotion }) };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    // The server of a lost database may be gone too.
    return isLost ? { states: [] } : unread(error.message);
  }
}

/** Asks a database in one snapshot. Rejects with a subclass of `CaptureFailed`. */
export async function withSnapshot<T>(
  source: PostgresSource,
  environment: Readonly<Record<string, string | undefined>>,
  work: (ask: QueryFacts) => Promise<T>,
): Promise<T> {
  const snapshot = await openSnapshot(parseConnection(source), { environment });
  try {
    return await work(snapshot.queryFacts);
  } finally {
    await snapshot.close();
  }
}

/** The position that a part has now. Rejects if it is surely not the part's database. */
export function readingNow(
  part: Pick<ConfiguredPart, 'component' | 'role'>,
  { protocol, node }: Pick<PreparedNode, 'protocol' | 'node'>,
  ask: QueryFacts,
): Promise<Reading> {
  return positionsOf(protocol, part, getSetLedger(node.protocol).getIdentity?.(node))(ask);
}
