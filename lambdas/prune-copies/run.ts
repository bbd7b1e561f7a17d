import { COPY_DRILLS_PREFIX } from '../../src/core/drills/copies.ts';
import type { Clock, Journal } from '../../src/core/ports.ts';
import { formatRetention, type RetentionPolicy } from '../../src/core/sets/retention-policy.ts';
import { ALL_NODES, POLICY_WAITS } from '../../src/core/sets/retention-state.ts';
import { type CopyStore, formatBackup, selectExpiredCopies } from '../../src/core/snapshots/copy-retention.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import { createCalendar } from '../../src/core/time/calendar.ts';
import type { Vault, VaultJanitor } from '../../src/core/vault.ts';
import { mapNodes } from '../../src/vault/concurrency.ts';
import { listCopiedFiles } from '../../src/vault/copies/copied-files.ts';
import { expireCopiedStates } from '../../src/vault/copies/copy-states.ts';
import { listFolderNames } from '../../src/vault/listing.ts';
import { listVaultSubfolderNames, readTombstone } from '../../src/vault/manifests.ts';
import { listPolicyWaits, openRetentionLog, recordScheduledPolicy } from '../../src/vault/policy/state.ts';
import { withRequestLimit } from '../../src/vault/request-limit.ts';
import type { CopyRetention, pruneCopies } from './contract.ts';
import { listProtectedBackups } from './protected-backups.ts';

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

/** A copy that RDS cannot delete now, for example during a restore from it, is left for the next hour. */
export async function run(
  _: InputOf<typeof pruneCopies>,
  ports: PruneCopiesPorts,
): Promise<OutputOf<typeof pruneCopies>> {
  const { network, vault, janitor, copies, policy, clock, journal } = ports;
  const chosenAt = await ports.fetchChosenAt();
  const snapshots = (await copies.list()).map((copy) =>
    copy.copiedAt > chosenAt ? copy : { ...copy, isPinned: true },
  );
  const nodes = await listVaultSubfolderNames(vault);
  const files = await mapNodes(nodes, (node) => listCopiedFiles(withRequestLimit(vault), node, chosenAt));
  const all = [...snapshots, ...files.flat()];
  const now = clock.now();
  const limits = { pruningWindows: policy.pruningWindows, longestSetAgeHours: policy.longestSetAgeHours };
  const calendar = createCalendar(policy.timeZone);
  const selectGivenUp = async (keep: RetentionPolicy) => {
    const spared = await listProtectedBackups(all, { vault, network, now, journal, keep, calendar, ...limits });
    const expired = selectExpiredCopies(all, keep, calendar, now).filter((copy) => !spared.has(formatBackup(copy)));
    return Map.groupBy(expired, formatBackup);
  };
  const log = openRetentionLog(vault, ALL_NODES, COPY_DRILLS_PREFIX);
  const listGivenUp = async (keep: RetentionPolicy) => [...(await selectGivenUp(keep)).keys()];
  const applied = await recordScheduledPolicy(log, { role: 'second', keep: policy.keep, now, listGivenUp });
  for (const { rules, backups, until } of await listPolicyWaits(log, 'second'))
    journal.note(POLICY_WAITS, { from: formatRetention(rules), backups, until });
  const count = { removed: 0, removedFiles: 0 };
  for (const [backup, parts] of await selectGivenUp(applied)) {
    // The files come last: they name the snapshots.
    for (const copy of parts) {
      if (copy.kind !== 'files') {
        const outcome = await copies.remove(copy);
        journal.note('expired', { backup, copy: copy.id, outcome });
        if (outcome === 'busy') break;
        count.removed += 1;
      } else if ((await readTombstone(vault, copy.node, copy.seq)) !== undefined) {
        // Without a tombstone the first vault still has the files, and would copy them again.
        for (const key of copy.keys) if (await janitor.remove(key)) count.removedFiles += 1;
        journal.note('expired', { backup, files: copy.keys.length });
      }
    }
  }
  for (const node of policy.hasStates ? await listFolderNames(vault, 'states') : [])
    await expireCopiedStates({ to: vault }, janitor, node);
  return { kept: snapshots.length - count.removed, ...count };
}
