import { jest } from '@jest/globals';
import { createDrillJanitor } from '#aws/drills/janitor.ts';
import { createSnapshotRestorer } from '#aws/snapshots/restores.ts';
import type { Execution } from '#core/aws/executions.ts';
import { CopyBusy, CopyUnreadable } from '#core/drills/ports.ts';
import { toInstant } from '#core/names.ts';
import type { ByteFilter } from '#core/ports.ts';
import { DrillRecord, OLDER_TESTS_PREFIX } from '#core/sets/drill.ts';
import type { Facts } from '#core/sets/facts.ts';
import { Tombstone } from '#core/sets/manifest.ts';
import type { LocalStep } from '#features/backup/runtime/local-step.ts';
import { createLocalWorkflowRuntime, defineLocalStep } from '#features/backup/runtime/runtime.ts';
import { drillBegin } from '#lambdas/drill-begin/contract.ts';
import { run as begin } from '#lambdas/drill-begin/run.ts';
import { drillCheck } from '#lambdas/drill-check/contract.ts';
import { run as check } from '#lambdas/drill-check/run.ts';
import { drillClean } from '#lambdas/drill-clean/contract.ts';
import { run as clean } from '#lambdas/drill-clean/run.ts';
import { drillOpen } from '#lambdas/drill-open/contract.ts';
import { run as open } from '#lambdas/drill-open/run.ts';
import { drillRestore } from '#lambdas/drill-restore/contract.ts';
import { run as restore } from '#lambdas/drill-restore/run.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { getTombstoneKey } from '#vault/layout/layout.ts';
import { putDocumentIfAbsent } from '#vault/logs/documents.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { readLog } from '#vault/logs/numbered.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readNewestDrillIfTrusted } from '#vault/sets/drills.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createFakeRds } from '../../fakes/snapshots/rds.ts';
import { buildReading, toyProtocol } from '../sets/toy-sets.ts';
import { KEY, keys, seal } from '../snapshots/copies.ts';
import { loadBuiltWorkflow } from '../workflows.ts';
import { createDeletionHandlers } from './deletions.ts';

/** The content type of a vault file that holds a `Reading` as JSON. */
export const READING_CONTENT = 'toy-reading';

/** Reads a height from the facts. A database without one is of another role. */
const protocol: Protocol = {
  ...toyProtocol,
  sameIdentity: [['ledger', 'identities']],
  contents: { [READING_CONTENT]: (bytes) => JSON.parse(Buffer.from(bytes).toString()) },
  positions: {
    queries: [{ table: 'heights', columns: ['height'] }],
    read: (role, { heights }) => {
      const answer = heights?.[0];
      if (answer?.status !== 'rows') return { status: 'refused', reason: 'it is empty' };
      const found = buildReading(role, role === 'app' ? 'seen' : 'end', Number(answer.rows[0]?.['height']));
      return { ...found, ...(role === 'ledger' && { identity: 'toy' }) };
    },
  },
};

const buildHeightFacts = (height: number): Facts => ({
  heights: [{ schema: 'public', status: 'rows', rows: [{ height: String(height) }] }],
});

export const DRILL_SUBNET = { subnetGroup: 'isolated', securityGroup: 'sg-isolated' };
const DAY = 86_400_000;

/** Leaves of a backup what retention leaves in the vault. */
async function expireBackup(vault: MemoryVault, seq: number, now: Date): Promise<void> {
  const manifest = await readManifest(vault, 'toy-1', seq);
  if (manifest === undefined) throw new Error(`there is no backup ${seq}`);

  const { network, node, components, signer } = manifest.value;
  const removed = components.flatMap(({ artifacts }) =>
    artifacts.map(({ key, size, sha256 }) => ({ key, size, sha256 })),
  );
  const about = { network, node, seq, manifest: manifest.sha256, expiredAt: toInstant(now), reasons: ['old'] };
  const tombstone = Tombstone.parse({ format: 'ledgerhold/tombstone/1', ...about, removed, signer });
  await putDocumentIfAbsent(vault, getTombstoneKey(node, seq), tombstone, keys.signer);
  for (const { key } of removed) await vault.remove(key);
}

interface FixtureOptions {
  readonly everyDays?: number;
  readonly oldestEveryDays?: number;
  readonly decrypt?: ByteFilter;
}

/** The real restore test workflow, over snapshots of an RDS instance (`app`) and an Aurora cluster (`ledger`). */
export function createDrillFixture({ everyDays = 30, oldestEveryDays, decrypt }: FixtureOptions = {}) {
  let time = Date.parse('2026-11-01T00:00:00Z');
  const now = () => new Date(time);
  const clock = { now };
  const passwords = new Map<string, string>();
  const here = createFakeRds({ now, calls: createDeletionHandlers(passwords) });
  here.addInstance('db-app', { KmsKeyId: KEY });
  here.addCluster('db-ledger', { KmsKeyId: KEY });
  const vault = new MemoryVault();
  const heights: Record<string, number> = { app: 5, ledger: 7 };
  const executions = new Map<string, Execution>();
  const client = here.client({ maxAttempts: 1 });
  const copies = createSnapshotRestorer(client);
  const publicKeyPem = async () => keys.publicKey;
  /** Holds for each restored copy. */
  const instance = { warm: (): boolean => true, isBusy: false, moreDatabases: {} as Record<string, Facts> };
  const reader = {
    read: async ({ beside, snapshot: { component } }: { beside: string; snapshot: { component: string } }) => {
      const height = heights[component];
      if (height === undefined) throw new CopyUnreadable(beside, 'the test says so');
      if (instance.isBusy) throw new CopyBusy(beside, 'backing-up');
      return { postgres: {}, node_3: buildHeightFacts(height), ...instance.moreDatabases };
    },
    warm: async () => instance.warm(),
  };
  const ports = {
    vault,
    clock,
    copies,
    reader,
    place: DRILL_SUBNET,
    signer: keys.signer,
    lookupProtocol: () => protocol,
    janitor: createDrillJanitor(client, 'toy-net', clock),
    everyDays,
    oldestEveryDays,
    publicKeyPem,
    decrypts: decrypt !== undefined,
    ...(decrypt && { decrypt }),
    executions: {
      listRunning: async () => [...executions].flatMap(([id, { status }]) => (status === 'running' ? [id] : [])),
      describe: async (id: string) => executions.get(id),
    },
  };
  /** Skips each wait, and advances the clock by ten times its length, so that there are fewer polls. */
  const skipWait = <Output extends { readonly waitSeconds: number }>(output: Output): Output => {
    time += output.waitSeconds * 10_000;
    return { ...output, waitSeconds: 0 };
  };
  const steps: Record<string, LocalStep> = {
    drillBegin: defineLocalStep(drillBegin, (input) => begin(input, ports)),
    drillClean: defineLocalStep(drillClean, async (input) => skipWait(await clean(input, ports))),
    drillOpen: defineLocalStep(drillOpen, (input) => open(input, ports)),
    drillRestore: defineLocalStep(drillRestore, async (input) => skipWait(await restore(input, ports))),
    drillCheck: defineLocalStep(drillCheck, (input) => check(input, ports)),
  };
  /** Keys in the vault that each step has asked for. */
  const reads = new Map<string, Set<string>>();
  for (const [name, step] of Object.entries(steps)) {
    const asked = new Set<string>();
    reads.set(name, asked);
    steps[name] = {
      ...step,
      run: async (input, signal) => {
        const read = jest.spyOn(vault, 'read');
        try {
          return await step.run(input, signal);
        } finally {
          for (const [key] of read.mock.calls) asked.add(key);
          read.mockRestore();
        }
      },
    };
  }
  const running = (id: string, node: string): void =>
    void executions.set(id, {
      id,
      status: 'running',
      startedAt: now(),
      output: undefined,
      input: { asked: { node, by: 'schedule' } },
    });
  return {
    here,
    vault,
    heights,
    instance,
    steps,
    reads,
    running,
    now,
    passwords,
    days: (count: number) => void (time += count * DAY),
    seal: (slot: string) => seal(slot, { here, vault, now, kmsKey: KEY }),
    expire: (seq: number) => expireBackup(vault, seq, now()),
    /** All that exists in RDS besides the node's own databases. */
    left: () => [...here.state.instances.keys(), ...here.state.clusters.keys()].filter((id) => !id.startsWith('db-')),
    drill: (by: 'schedule' | 'person' | 'oldest' = 'schedule', node = 'toy-1', seq?: number) => {
      const id = `drill-${time}`;
      running(id, node);
      const asked = { asked: { node, by, ...(seq !== undefined && { seq }) } };
      return createLocalWorkflowRuntime({ definition: loadBuiltWorkflow('drill'), steps })
        .run(asked, { executionId: id })
        .finally(() => executions.delete(id));
    },
    older: async () => (await readLog(vault, OLDER_TESTS_PREFIX, DrillRecord)).map(({ value }) => value),
    newest: async (): Promise<DrillRecord | undefined> =>
      readNewestDrillIfTrusted(vault, 'toy-1', await resolveTrustedKeys(vault, [keys.publicKey])),
  };
}

export type DrillFixture = ReturnType<typeof createDrillFixture>;
