import { toAssessment } from '#core/checks/assessment.ts';
import { NetworkName } from '#core/names.ts';
import type { CaptureOrder } from '#core/ports.ts';
import type { Reason } from '#core/sets/manifest.ts';
import { toSlot } from '#core/time/schedule.ts';
import { createInspector } from '#vault/checks/inspect.ts';
import { createVaultCheckJobs } from '#vault/checks/node-checks.ts';
import type { VaultCheckPorts } from '#vault/checks/ports.ts';
import { runCheckJob } from '#vault/checks/run.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { planRetention, type RetentionRequest } from '#vault/retention/retain.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createSnapshotCaptures } from '../snapshots/sets.ts';
import { chooseStoredSet, type SetCriteria } from './choose-set.ts';
import { buildToyRun, createToyCaptures, createToySteps, generateKeys, healthy, toyProtocol } from './toy-sets.ts';

const keys = generateKeys();
const node = { name: 'toy-1', kind: 'sets' } as const;

interface NotedNodeOptions extends Partial<Pick<VaultCheckPorts, 'verifySnapshots'>> {
  /** Its backups have references to snapshots in place of files. */
  readonly isInRds?: boolean;
}

/** A toy node with one backup a day, whose component `ledger` gets the notes that a test gives. */
export function createNotedNode({ isInRds = false, verifySnapshots = async () => [] }: NotedNodeOptions = {}) {
  const vault = new MemoryVault();
  let day = 0;
  const now = () => new Date(Date.UTC(2026, 10, day));
  const common = {
    vault,
    network: NetworkName.parse('toy-net'),
    publicKeys: [keys.publicKey],
    lookupProtocol: () => ({ ...toyProtocol, restore: { ...toyProtocol.restore, maxAgeDays: 60 } }),
    verifySnapshots,
  };
  const readTrust = () => resolveTrustedKeys(vault, common.publicKeys);
  const inspect = () =>
    createInspector([node], {
      ...common,
      now: now(),
      readTrust,
      inspectSecret: async () => ({}),
    });
  return {
    ...common,
    readTrust,
    signer: keys.signer,
    clock: { now },
    signal: new AbortController().signal,
    wait: (days: number) => void (day += days),
    backUp: async (notes: Record<string, string>, reason: Reason = 'manual') => {
      day += 1;
      const steps = createToySteps({ vault, keys, now }, buildToyRun(toSlot(now()), { reason }));
      const toys = isInRds ? createSnapshotCaptures(vault, {}, now) : createToyCaptures(vault, healthy, now);
      Object.assign(steps.ports.captures, {
        source: ({ component }: CaptureOrder) => ({
          kind: 'toy',
          at: `${'resourceId' in notes ? 'rds:instance' : 'toy'}:${component}`,
        }),
        finish: async (handle: string) => ({
          ...(await toys.finish(handle)),
          notes: (JSON.parse(handle) as CaptureOrder).component === 'ledger' ? notes : {},
        }),
      });
      await steps.claim();
      await steps.capture();
      await steps.seal();
    },
    /** The numbers of the backups that `keepLast: 1` would keep. */
    listKept: async (more: Partial<RetentionRequest> = {}) => {
      const { sets } = await planRetention({
        ...common,
        node: node.name,
        keep: { keepLast: 1 },
        timeZone: 'UTC',
        now: now(),
        ...more,
      });
      return sets.flatMap(({ set, keep }) => (keep ? set.seq : [])).toReversed();
    },
    choose: async (criteria: SetCriteria = {}) =>
      (await chooseStoredSet(node.name, { ...common, ...criteria, now: now() })).seq,
    readRecovery: () => inspect().readRecovery(node),
    listAlarms: async () => {
      const options = { clock: { now }, timeoutSeconds: 600 };
      const results = await Promise.all(createVaultCheckJobs(node, inspect()).map((job) => runCheckJob(job, options)));
      const { findings } = toAssessment({ now: now(), results, skipped: [], recovery: [] });
      return [...new Set(findings.flatMap(({ alarm }) => alarm ?? []))];
    },
  };
}
