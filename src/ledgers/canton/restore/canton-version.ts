import { DUMP } from '#core/kinds/dump.ts';
import { listData } from '#core/kinds/kinds.ts';
import { byHand } from '#core/restore/steps.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { LedgerNeeds } from '#features/restore/contracts/ledger.ts';
import type { StepSource } from '#features/restore/contracts/recovery.ts';
import { findSetOf, type RecoveredNode } from '#features/restore/deployment/node.ts';
import { readUnlessVaultLost } from '#features/restore/shared/unread.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getSchemaVersion, listProtocolVersions, OLDEST_PROTOCOL } from '#protocols/canton/protocol-versions.ts';
import { isCanton37OrLater, isCanton38OrLater } from '#protocols/canton/schema.ts';
import { SCHEMA_ROLES } from '#protocols/canton/schema-reads.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';

/** For Canton 3.8. Source: `DbVersionCheck.scala`. */
const OLDEST_MAJOR = 15;

/** Undefined for a dump, which is loaded into the present server. */
function findRestoredMajor(backup: Manifest, component: string): number | undefined {
  const version = backup.facts[`${component}.server`] ?? backup.facts[`${component}.engine`];
  const major = /(?:^| )(\d+)/.exec(version ?? '')?.[1];
  if (major === undefined) return undefined;

  const isDump = listData(backup).some((each) => each.component === component && each.kind === DUMP);
  return isDump ? undefined : Number(major);
}

const findProtocolVersion = (backup: Manifest, component: string): number | undefined =>
  getSchemaVersion(backup, component) === undefined ? undefined : Math.min(...listProtocolVersions(backup, component));

/** Something that a backup brings back, and that Canton supports only before some release. */
interface Limit {
  readonly id: string;
  readonly name: string;
  readonly oldest: number;
  readonly findVersion: (backup: Manifest, component: string) => number | undefined;
  readonly canton: string;
  readonly isFromThatCanton: (schemaVersion: string | undefined) => boolean;
  readonly effect: string;
  readonly upgrade: string;
}

const LIMITS: readonly Limit[] = [
  {
    id: 'postgres-version',
    name: 'PostgreSQL',
    oldest: OLDEST_MAJOR,
    findVersion: findRestoredMajor,
    canton: '3.8',
    isFromThatCanton: isCanton38OrLater,
    effect: 'on which Canton 3.8 (Splice 0.11) and later do not start',
    upgrade: `upgrade PostgreSQL to ${OLDEST_MAJOR} or later`,
  },
  {
    id: 'protocol-version',
    name: 'protocol version',
    oldest: OLDEST_PROTOCOL,
    findVersion: findProtocolVersion,
    canton: '3.7',
    isFromThatCanton: isCanton37OrLater,
    effect: 'which Canton 3.7 (Splice 0.10) and later cannot run',
    upgrade: `wait until the node is on a synchronizer with protocol version ${OLDEST_PROTOCOL} or later`,
  },
];

type VersionNeeds = Pick<LedgerNeeds, 'facts' | 'version'>;

/** Says what a later Canton cannot use. The run asks before its first change if the node has moved to such a Canton. */
export async function checkCantonVersion(source: StepSource, node: RecoveredNode): Promise<VersionNeeds> {
  const needs = await mapConcurrent(LIMITS, (limit) => checkLimit(source, node, limit));
  return { facts: needs.flatMap(({ facts }) => facts), version: needs.flatMap(({ version }) => version) };
}

async function checkLimit(source: StepSource, node: RecoveredNode, limit: Limit): Promise<VersionNeeds> {
  const isLater = (backup: Manifest, component: string) => limit.isFromThatCanton(getSchemaVersion(backup, component));

  const [old] = node.parts.flatMap(({ component, role }) => {
    const backup = findSetOf(node, component)?.manifest;
    // A backup of that Canton shows that this node starts there, as with `non-standard-config`.
    if (backup === undefined || !SCHEMA_ROLES.includes(role) || isLater(backup, component)) return [];

    const version = limit.findVersion(backup, component);
    return version !== undefined && version < limit.oldest ? { component, what: `${limit.name} ${version}` } : [];
  });
  if (old === undefined) return { facts: [], version: [] };

  const risk = `The backup of ${node.name}/${old.component} brings back ${old.what}, ${limit.effect}.`;
  const newest = await readUnlessVaultLost(
    () => source.vault,
    () => findNewestManifest(source.vault, node.name),
  );
  if (newest === undefined || !isLater(newest, old.component)) return { facts: [risk], version: [] };

  const direction = byHand(
    `choose a later backup, or install the Canton or Splice version of this one. After the recovery, ${limit.upgrade}, and only then upgrade the node`,
    `its newest backup is from Canton ${limit.canton} or later`,
  );
  const step = {
    id: `${limit.id}-${node.name}`,
    title: `Make sure that ${node.name} can start on ${old.what}`,
    action: 'person',
    directions: [direction],
    isSkippable: true,
  } as const;
  return { facts: [risk], version: [step] };
}
