import { type CopyStore, formatBackup } from '#core/copies/copy-retention.ts';
import type { KeptSet } from '#core/decision/decide.ts';
import { selectCopiesByPolicy } from '#core/decision/periods.ts';
import { listHolds } from '#core/decision/rules/needed.ts';
import type { RetentionSettings } from '#core/decision/settings.ts';
import type { Clock, Journal } from '#core/ports.ts';
import { getDeployedAgeLimitHours } from '#core/retention/standstill.ts';
import { formatRetention } from '#core/sets/retention-policy.ts';
import { HISTORY_GAP_FOUND, POLICY_WAITS } from '#core/sets/retention-state.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { assertStoreOfNetwork } from '#core/storage/foreign-vault.ts';
import { createCalendar } from '#core/time/calendar.ts';
import type { Vault, VaultJanitor } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoize } from '#io/async/memoize.ts';
import { mapNodes } from '#vault/access/concurrency.ts';
import { listFolderNames } from '#vault/access/listing.ts';
import { withRequestLimit } from '#vault/access/request-limit.ts';
import { listCopiedFiles } from '#vault/copies/copied-files.ts';
import { expireCopiedStates } from '#vault/copies/copy-states.ts';
import { type HeldAttempts, removeObject } from '#vault/files/remove.ts';
import { recordOwnGaps } from '#vault/history/new-gaps.ts';
import { readVaultFormat } from '#vault/logs/format.ts';
import { listVaultSubfolderNames, readTombstone } from '#vault/logs/manifests.ts';
import { openAccountSettingsLogs } from '#vault/policy/settings.ts';
import { listPolicyWaits } from '#vault/policy/state.ts';
import { decideNode, type NodeDecision, type Waits } from '#vault/retention/decide.ts';
import { preparePass } from '#vault/retention/pass.ts';
import { openOwnRemovalLog, recordRemovals } from '#vault/sets/removals.ts';
import { hasArrivedAfter } from './arrival.ts';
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
  const settings = getSettings(policy);
  const { machines } = policy;
  const logs = openAccountSettingsLogs(vault);
  const pass = await preparePass({
    trigger: 'schedule',
    settings,
    logs,
    now,
    decide: (waits) => decideNodes(nodes, all, { vault, now, journal, settings, machines, ...waits }, attempt),
    summarize: (decided) => ({ nodes: decided, isComplete: errors.length === 0 }),
  });

  const count: Count = { removed: 0, removedFiles: 0 };
  await pass.apply(async (decided) => {
    // The other records are below this log's prefix. Without a record of its own, each reader would list all of them.
    if (decided.size > 0) await logs.state.ensureStored();
    for (const { rules, backups, until } of await listPolicyWaits(logs.state, 'second'))
      journal.note(POLICY_WAITS, { from: formatRetention(rules), backups, until });

    for (const [node, decision] of decided) {
      await attempt(() => removeBackups(node, decision.sets, count, ports));
      await attempt(() => logNewGaps(node, decision, ports));
    }
  });

  for (const node of policy.hasStates ? await listFolderNames(vault, 'states') : [])
    await attempt(() => expireCopiedStates({ to: vault }, janitor, node));

  if (errors.length > 0) throw errors[0];
  return { kept: snapshots.length - count.removed, ...count };
}

/** `nodes` leaves out those whose files cannot be listed, so that nothing of them is deleted. */
async function listCopies({ vault, copies, fetchChosenAt }: PruneCopiesPorts, attempt: Attempt) {
  const chosenAt = await fetchChosenAt();
  const snapshots = await mapConcurrent(await copies.list(), async (copy) =>
    (await hasArrivedAfter(vault, copy, chosenAt)) ? copy : { ...copy, isPinned: true },
  );

  const stored = await listVaultSubfolderNames(vault);
  const files = await mapNodes(stored, (node) =>
    attempt(() => listCopiedFiles(withRequestLimit(vault), node, chosenAt)),
  );
  const unlisted = stored.filter((_, index) => files[index] === undefined);

  const all: Copy[] = [...snapshots, ...files.flatMap((each) => each ?? [])];
  return { snapshots, all, nodes: new Set(all.map(({ node }) => node).filter((node) => !unlisted.includes(node))) };
}

export const getSettings = ({
  keep,
  timeZone,
  pruningWindows = {},
  longestSetAgeHours,
}: CopyRetention): RetentionSettings => ({
  policy: keep,
  timeZone,
  role: 'second',
  pruningWindows,
  maxSetAgeHours: getDeployedAgeLimitHours(longestSetAgeHours),
});

type Decided = readonly KeptSet<CopiedBackup>[];

/** Leaves out the nodes whose facts cannot be read. */
export async function decideNodes(
  nodes: Iterable<string>,
  all: readonly Copy[],
  request: Omit<CopiesRequest, 'findAmongAllCopies'> & Waits,
  attempt: Attempt,
): Promise<Map<string, NodeDecision<CopiedBackup>>> {
  const select = memoize((json: string) => {
    const { policy, timeZone }: RetentionSettings = JSON.parse(json);
    const selected = selectCopiesByPolicy(all, policy, createCalendar(timeZone));
    return new Map(selected.map(([copy, reason]) => [formatBackup(copy), reason]));
  });
  const findAmongAllCopies: CopiesRequest['findAmongAllCopies'] = (settings, backup) =>
    select(JSON.stringify(settings)).get(backup);

  const byNode = Map.groupBy(all, ({ node }) => node);
  const decided = new Map<string, NodeDecision<CopiedBackup>>();
  for (const node of nodes) {
    const decision = await attempt(async () =>
      decideNode(await gatherCopies(node, byNode.get(node) ?? [], { ...request, findAmongAllCopies }), request),
    );
    if (decision !== undefined) decided.set(node, decision);
  }

  return decided;
}

/** The log's event raises this account's HISTORY_GAP. */
async function logNewGaps(
  node: string,
  { history }: NodeDecision<CopiedBackup>,
  ports: PruneCopiesPorts,
): Promise<void> {
  if (history.cover === undefined) return;

  for (const text of await recordOwnGaps(ports.vault, node, history.facts, ports.clock.now()))
    ports.journal.note(HISTORY_GAP_FOUND, { node, text });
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

  const held = sets.flatMap(({ set }) => (set.manifest !== undefined && listHolds(set).length > 0 ? set.manifest : []));
  for (const parts of removable.values()) await removeParts(parts, held, count, ports);
}

/** A copy that RDS cannot delete now, for example during a restore from it, is left for the next hour. */
async function removeParts(
  parts: readonly Copy[],
  held: HeldAttempts,
  count: Count,
  { copies, janitor, journal }: PruneCopiesPorts,
): Promise<void> {
  for (const copy of parts) {
    const backup = formatBackup(copy);
    if (copy.kind === 'files') {
      for (const key of copy.keys)
        if (await removeObject(janitor, key, { code: 'expired', held })) count.removedFiles += 1;
      journal.note('expired', { backup, files: copy.keys.length });
      continue;
    }

    const outcome = await copies.remove(copy);
    journal.note('expired', { backup, copy: copy.id, outcome });
    if (outcome === 'busy') return;
    count.removed += 1;
  }
}
