import { type CopyStore, formatBackup } from '../../src/core/copies/copy-retention.ts';
import { decideBackups, type KeptSet } from '../../src/core/decision/decide.ts';
import { selectCopiesByPolicy } from '../../src/core/decision/periods.ts';
import { COPY_DRILLS_PREFIX } from '../../src/core/drills/copies.ts';
import type { Clock, Journal } from '../../src/core/ports.ts';
import { formatRetention, type RetentionPolicy } from '../../src/core/sets/retention-policy.ts';
import { ALL_NODES, POLICY_WAITS } from '../../src/core/sets/retention-state.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import { assertStoreOfNetwork } from '../../src/core/storage/foreign-vault.ts';
import { createCalendar } from '../../src/core/time/calendar.ts';
import type { Vault, VaultJanitor } from '../../src/core/vault.ts';
import { mapNodes } from '../../src/vault/access/concurrency.ts';
import { listFolderNames } from '../../src/vault/access/listing.ts';
import { withRequestLimit } from '../../src/vault/access/request-limit.ts';
import { listCopiedFiles } from '../../src/vault/copies/copied-files.ts';
import { expireCopiedStates } from '../../src/vault/copies/copy-states.ts';
import { readVaultFormat } from '../../src/vault/logs/format.ts';
import { listVaultSubfolderNames, readTombstone } from '../../src/vault/logs/manifests.ts';
import { listPolicyWaits, openRetentionLog, recordScheduledPolicy } from '../../src/vault/policy/state.ts';
import { openOwnRemovalLog, recordRemovals } from '../../src/vault/sets/removals.ts';
import type { CopyRetention, pruneCopies } from './contract.ts';
import { type CopiedBackup, type CopiesRequest, type Copy, gatherCopies } from './gather.ts';

export interface PruneCopiesPorts {
  readonly network: string;
  /** The second vault. */
  readonly vault: Vault;
  readonly janitor: Pick<VaultJanitor, 'remove'>;
  readonly copies: CopyStore;
  readonly policy: CopyRetention;
  /** When the owner first deployed a retention. Nothing that was copied before is deleted. */
  readonly fetchChosenAt: () => Promise<Date>;
  readonly clock: Clock;
  readonly journal: Journal;
}

type Output = OutputOf<typeof pruneCopies>;

/** Resolves to undefined if the work for a node fails. */
type Attempt = <T>(work: () => Promise<T>) => Promise<T | undefined>;

/** If the work for a node fails, the other nodes go on, and the call then rejects with the first error. */
export async function run(_: InputOf<typeof pruneCopies>, ports: PruneCopiesPorts): Promise<Output> {
  const { network, vault, janitor, policy, clock, journal } = ports;
  assertStoreOfNetwork({ name: vault.url, network: (await readVaultFormat(vault))?.network }, network);

  const errors: unknown[] = [];
  const attempt: Attempt = (work) => work().catch((error: unknown) => void errors.push(error));
  const { snapshots, all, nodes } = await listCopies(ports, attempt);

  const now = clock.now();
  const { pruningWindows, longestSetAgeHours } = policy;
  const request = {
    vault,
    now,
    journal,
    pruningWindows,
    longestSetAgeHours,
    calendar: createCalendar(policy.timeZone),
  };
  const decide = (keep: RetentionPolicy) => decideNodes(nodes, all, { ...request, keep }, attempt);

  const log = openRetentionLog(vault, ALL_NODES, COPY_DRILLS_PREFIX);
  const listGivenUp = async (keep: RetentionPolicy): Promise<string[]> =>
    [...(await decide(keep))].flatMap(([node, sets]) => listGoing(sets).map(({ seq }) => formatBackup({ node, seq })));
  const applied = await recordScheduledPolicy(log, { role: 'second', keep: policy.keep, now, listGivenUp });
  for (const { rules, backups, until } of await listPolicyWaits(log, 'second'))
    journal.note(POLICY_WAITS, { from: formatRetention(rules), backups, until });

  // The removals are below this log's prefix. Without a record of its own, each reader would list all of them.
  const decided = await decide(applied);
  const removesAny = [...decided.values()].some((sets) => listGoing(sets).length > 0);
  if (removesAny) await log.ensureStored();

  const count: Count = { removed: 0, removedFiles: 0 };
  for (const [node, sets] of decided) await attempt(() => removeBackups(node, sets, count, ports));
  for (const node of policy.hasStates ? await listFolderNames(vault, 'states') : [])
    await attempt(() => expireCopiedStates({ to: vault }, janitor, node));

  if (errors.length > 0) throw errors[0];
  return { kept: snapshots.length - count.removed, ...count };
}

/** `nodes` leaves out those whose files cannot be listed, so that nothing of them is deleted. */
async function listCopies({ vault, copies, fetchChosenAt }: PruneCopiesPorts, attempt: Attempt) {
  const chosenAt = await fetchChosenAt();
  const snapshots = (await copies.list()).map((copy) =>
    copy.copiedAt > chosenAt ? copy : { ...copy, isPinned: true },
  );

  const stored = await listVaultSubfolderNames(vault);
  const files = await mapNodes(stored, (node) =>
    attempt(() => listCopiedFiles(withRequestLimit(vault), node, chosenAt)),
  );
  const unlisted = stored.filter((_, index) => files[index] === undefined);

  const all: Copy[] = [...snapshots, ...files.flatMap((each) => each ?? [])];
  return { snapshots, all, nodes: new Set(all.map(({ node }) => node).filter((node) => !unlisted.includes(node))) };
}

type Decided = readonly KeptSet<CopiedBackup>[];

export async function decideNodes(
  nodes: Iterable<string>,
  all: readonly Copy[],
  request: CopiesRequest,
  attempt: Attempt,
): Promise<Map<string, Decided>> {
  const selected = selectCopiesByPolicy(all, request.keep, request.calendar);
  const reasons = new Map(selected.map(([copy, reason]) => [formatBackup(copy), reason]));
  const byNode = Map.groupBy(all, ({ node }) => node);

  const decideNode = async (node: string): Promise<Decided> => {
    const { facts, readChosenByRestore } = await gatherCopies(node, byNode.get(node) ?? [], request);
    const backups = facts.backups.map((backup) => ({
      ...backup,
      keptAmongAllCopies: reasons.get(formatBackup({ node, seq: backup.seq })),
    }));

    const { sets, needs } = decideBackups({ ...facts, backups });
    if (needs === undefined) return sets;

    return decideBackups({ ...facts, backups, chosenByRestore: await readChosenByRestore() }).sets;
  };

  const decided = new Map<string, Decided>();
  for (const node of nodes) decided.set(node, (await attempt(() => decideNode(node))) ?? []);

  return decided;
}

const listGoing = (sets: Decided): CopiedBackup[] => sets.flatMap(({ set, keep }) => (keep ? [] : set)).toReversed();

interface Count {
  removed: number;
  removedFiles: number;
}

async function removeBackups(node: string, sets: Decided, count: Count, ports: PruneCopiesPorts): Promise<void> {
  const removable = new Map<number, readonly Copy[]>();
  for (const { seq, copies } of listGoing(sets)) {
    // Without a tombstone the first vault still has the files, and would copy them again.
    const hasExpired = (await readTombstone(ports.vault, node, seq)) !== undefined;
    const parts = copies.filter(({ kind }) => kind !== 'files' || hasExpired);
    if (parts.length > 0) removable.set(seq, parts);
  }
  if (removable.size === 0) return;

  const staying = sets.flatMap(({ set, keep }) => (keep && set.condition === 'whole' ? set.seq : []));
  await recordRemovals(openOwnRemovalLog(ports.vault, node), [...removable.keys()], staying);

  for (const parts of removable.values()) await removeParts(parts, count, ports);
}

/** A copy that RDS cannot delete now, for example during a restore from it, is left for the next hour. */
async function removeParts(
  parts: readonly Copy[],
  count: Count,
  { copies, janitor, journal }: PruneCopiesPorts,
): Promise<void> {
  for (const copy of parts) {
    const backup = formatBackup(copy);
    if (copy.kind === 'files') {
      for (const key of copy.keys) if (await janitor.remove(key)) count.removedFiles += 1;
      journal.note('expired', { backup, files: copy.keys.length });
      continue;
    }

    const outcome = await copies.remove(copy);
    journal.note('expired', { backup, copy: copy.id, outcome });
    if (outcome === 'busy') return;
    count.removed += 1;
  }
}
