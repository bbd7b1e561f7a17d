import type { Result } from '#core/evidence/record.ts';
import { ComponentName, formatSetId, NodeName, toInstant } from '#core/names.ts';
import type { Reason } from '#core/sets/manifest.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import type { Vault, VaultJanitor } from '#core/vault.ts';
import { planRetentionWithReads } from '#features/prune/history.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getProtocol } from '#protocols/registry.ts';
import { createHistoryReader } from '#vault/history/read.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { recordResults } from '#vault/records/evidence.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { toRetentionResults } from '#vault/retention/results.ts';
import { applyRetention, type RetentionRequest } from '#vault/retention/retain.ts';
import { takeInventory } from '#vault/sets/inventory.ts';
import { NETWORK } from '../growth/long-histories.ts';
import { buildReading, buildToyRun, createToySteps, type Keys } from '../sets/toy-sets.ts';

export const DAY_MS = 86_400_000;

/** What a participant's database says. A `bound` of 0 is "never pruned". */
export interface LedgerState {
  readonly bound: number | 'unknown';
  readonly end: number;
  readonly notes?: Readonly<Record<string, string>>;
  readonly reason?: Reason;
  /** Makes it an import of a dump of this time. */
  readonly dumpedAt?: Date | undefined;
}

/** The participant `bank`, whose backups and retention are the real steps over captures of a few bytes. */
export function createPruningNode(
  vault: Vault,
  janitor: VaultJanitor,
  keys: Keys,
  start = Date.UTC(2026, 0, 1),
  name = 'bank',
) {
  const node = NodeName.parse(name);
  const time = { ms: start };
  const clock = { now: () => new Date(time.ms) };
  const publicKeys = [keys.publicKey];
  const { signer } = keys;
  const readTrust = () => resolveTrustedKeys(vault, publicKeys);
  const record = async (results: readonly Result[]) =>
    recordResults({ vault, network: NETWORK, trust: await readTrust(), signer, clock, by: 'test' }, node, results);
  const getDumpKey = (seq: number) => `sets/${name}/runs/run-${seq}/1/participant.bin`;
  let seq = 0;
  return {
    time,
    record,
    getDumpKey,
    /** Resolves to the backup's number. */
    async backUp({ bound, end, notes, reason = 'manual', dumpedAt }: LedgerState): Promise<number> {
      seq += 1;
      const components = [{ component: ComponentName.parse('participant'), role: 'participant' }];
      const run = buildToyRun(`run-${seq}`, { node, protocol: 'canton', components, reason });
      const readings = { participant: buildReading('participant', 'ledger-end', end) };
      const steps = createToySteps({ vault, keys, protocol: getProtocol('canton'), now: clock.now }, run, readings);
      const { finish } = steps.ports.captures;
      const range = { prunedUpTo: bound === 0 ? 'never' : String(bound), historyEnd: String(end) };
      const times = dumpedAt && { startedAt: toInstant(dumpedAt), endedAt: toInstant(dumpedAt) };
      const allNotes = { ...range, ...(dumpedAt && { imported: 'dump.sql' }), ...notes };
      Object.assign(steps.ports.captures, {
        finish: async (handle: string) => ({ ...(await finish(handle)), ...times, notes: allNotes }),
      });
      await steps.claim();
      await steps.capture();
      await steps.seal();
      return seq;
    },
    /** Records the restore of a backup, or its undo. */
    recover: (act: 'restored' | 'undone', from: number) =>
      appendRestoreEntry(vault, signer, {
        network: NETWORK,
        node,
        act,
        set: formatSetId(node, from),
        plan: sha256(Buffer.from(String(from))),
        at: toInstant(clock.now()),
        user: 'ann',
        by: 'ann',
        databases: [{ component: 'participant', database: 'participant', keptAs: null }],
      }),
    /** One pass of retention. By default it reads as `prune` does; with `maxReadBytes`, as `serve` does. */
    async prune(keep: RetentionPolicy, more: Partial<RetentionRequest> = {}, maxReadBytes = Infinity) {
      const ctx = { signal: AbortSignal.any([]), report: () => {} };
      const request = { vault, network: NETWORK, node, keep, timeZone: 'UTC', publicKeys, now: clock.now() };
      const { plan, fileResults } = await planRetentionWithReads(ctx, maxReadBytes, {
        ...request,
        maxGapHours: () => 720,
        ...more,
      });
      await record(fileResults);
      await applyRetention(plan, { vault, janitor, signer, clock });
      await record(toRetentionResults(plan));
      return { plan, kept: plan.sets.flatMap(({ set, keep: isKept }) => (isKept ? set.seq : [])).toReversed() };
    },
    async readFacts(period?: RetentionPolicy['history']) {
      const trust = await readTrust();
      const take = (each: string) => takeInventory({ vault, node: each, trust, now: clock.now() });
      return createHistoryReader(vault, take)(await take(node), { period });
    },
  };
}
