import { DUMP } from '#core/kinds/dump.ts';
import { listData } from '#core/kinds/kinds.ts';
import { byHand } from '#core/restore/steps.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { LedgerNeeds } from '#features/restore/contracts/ledger.ts';
import type { StepSource } from '#features/restore/contracts/recovery.ts';
import { findSetOf, type RecoveredNode } from '#features/restore/deployment/node.ts';
import { readUnlessVaultLost } from '#features/restore/shared/unread.ts';
import { isCanton38OrLater, SCHEMA_NOTE } from '#protocols/canton/schema.ts';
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

const hasCanton38 = ({ facts }: Manifest, component: string): boolean =>
  isCanton38OrLater(facts[`${component}.${SCHEMA_NOTE.version}`]);

/** A snapshot brings its PostgreSQL back. The run asks before its first change if the node has moved to Canton 3.8. */
export async function checkPostgresVersion(
  source: StepSource,
  node: RecoveredNode,
): Promise<Pick<LedgerNeeds, 'facts' | 'version'>> {
  const [old] = node.parts.flatMap(({ component, role }) => {
    const backup = findSetOf(node, component)?.manifest;
    // A backup of Canton 3.8 shows that this node starts there, as with `non-standard-config`.
    if (backup === undefined || !SCHEMA_ROLES.includes(role) || hasCanton38(backup, component)) return [];

    const major = findRestoredMajor(backup, component);
    return major !== undefined && major < OLDEST_MAJOR ? { component, major } : [];
  });
  if (old === undefined) return { facts: [], version: [] };

  const risk = `The backup of ${node.name}/${old.component} brings back PostgreSQL ${old.major}, on which Canton 3.8 (Splice 0.11) and later do not start.`;
  const newest = await readUnlessVaultLost(
    () => source.vault,
    () => findNewestManifest(source.vault, node.name),
  );
  if (newest === undefined || !hasCanton38(newest, old.component)) return { facts: [risk], version: [] };

  const direction = byHand(
    `choose a later backup, or install the Canton or Splice version of this one. After the recovery, upgrade PostgreSQL to ${OLDEST_MAJOR} or later, and only then the node`,
    'its newest backup is from Canton 3.8 or later',
  );
  const step = {
    id: `postgres-version-${node.name}`,
    title: `Make sure that ${node.name} can start on PostgreSQL ${old.major}`,
    action: 'person',
    directions: [direction],
    isSkippable: true,
  } as const;
  return { facts: [risk], version: [step] };
}
