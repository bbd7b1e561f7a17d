import type { Gauges } from '../../src/core/ports.ts';
import { getDeployedAgeLimitHours } from '../../src/core/retention/standstill.ts';
import type { SnapshotJanitor } from '../../src/core/snapshots/janitor.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { Protocol } from '../../src/protocols/protocol.ts';
import { resolveTrustedKeys } from '../../src/vault/logs/trust.ts';
import { openRetentionLog, recordScheduledPolicy } from '../../src/vault/policy/state.ts';
import { recordResults } from '../../src/vault/records/evidence.ts';
import { toRetentionResults } from '../../src/vault/retention/results.ts';
import { applyRetention, planRetention } from '../../src/vault/retention/retain.ts';
import { listUnwantedBackups, recordReadBackWait } from '../../src/vault/retention/waits.ts';
import type { ExpirePorts } from '../../src/vault/sets/expire.ts';
import type { RetainPolicy, retainNode } from './contract.ts';
import { addFailedRunsIfQuotaTight } from './failed-runs.ts';
import { findForgotten } from './forgotten.ts';

export interface RetainNodePorts extends ExpirePorts {
  readonly network: string;
  readonly snapshots: SnapshotJanitor;
  readonly policy: RetainPolicy;
  readonly lookupProtocol: (name: string) => Protocol;
  readonly gauges?: Gauges;
}

export async function run(
  { node }: InputOf<typeof retainNode>,
  ports: RetainNodePorts,
): Promise<OutputOf<typeof retainNode>> {
  const { vault, network, signer, clock, snapshots, policy, lookupProtocol } = ports;
  const { onlyWithSnapshots, ...keep } = policy.keep;
  const own = policy.own?.find(({ nodes }) => nodes.includes(node))?.keep;
  const nodeSnapshots = await snapshots.list(node);
  const publicKeys = [await signer.publicKeyPem(), ...(policy.earlierKeys ?? [])];
  const now = clock.now();
  const request = {
    vault,
    network,
    node,
    timeZone: policy.timeZone,
    isOwnPolicy: own !== undefined,
    now,
    publicKeys,
    snapshots: nodeSnapshots,
    maxGapHours: (protocol: string) => lookupProtocol(protocol).restore.maxAgeDays * 24,
    maxSetAgeHours: getDeployedAgeLimitHours(policy.longestSetAgeHours),
    pruningWindows: policy.pruningWindows,
  };
  const trust = await resolveTrustedKeys(vault, publicKeys);
  const log = openRetentionLog(vault, node, { network, signer, trust });
  const applied = await recordScheduledPolicy(log, {
    role: 'first',
    keep: own ?? (onlyWithSnapshots === true && nodeSnapshots.length === 0 ? {} : keep),
    now,
    listGivenUp: async (each) => listUnwantedBackups(await planRetention({ ...request, keep: each })),
  });
  // The watchdog reports this too, but for a retired node only once an audit has named it.
  const waits = (await log.read()).first.earlier.length;
  if (waits > 0) ports.gauges?.set('PolicyWaits', waits, { network });

  let plan = await planRetention({ ...request, keep: applied });
  // A backup that has finished since the listing would seem to have lost its snapshots.
  if (plan.damaged.length > 0)
    plan = await planRetention({ ...request, keep: applied, snapshots: await snapshots.list(node) });

  const forgotten = await findForgotten(plan, vault, trust, now);
  const forgetting = forgotten && (await planRetention({ ...request, keep: applied, forgotten }));
  // If holds keep all that is left of them, the policy still applies to the other backups.
  if (forgetting?.sets.some((each) => !each.keep) === true) plan = forgetting;

  plan = await addFailedRunsIfQuotaTight(plan, snapshots, now);

  const { expired, bytes, swept, ...removed } = await applyRetention(plan, ports);
  await recordReadBackWait(log, 'first', plan, now);
  await recordResults({ vault, network, trust, signer, clock, by: 'retention' }, node, toRetentionResults(plan));
  const damaged = plan.damaged.map(({ set }) => set.stored.id);
  return { bytes, swept, ...truncateLists({ expired, damaged, ...removed }) };
}

const truncateLists = <Lists extends Readonly<Record<string, readonly string[]>>>(lists: Lists) =>
  Object.fromEntries(Object.entries(lists).map(([name, list]) => [name, list.slice(0, 100)])) as {
    [Name in keyof Lists]: string[];
  };
