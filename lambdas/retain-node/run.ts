import type { AwsEnvironment } from '#core/aws/executions.ts';
import type { IntermediateJanitor } from '#core/copies/intermediate.ts';
import { catchLedgerholdError } from '#core/errors.ts';
import { NetworkName, type NodeName } from '#core/names.ts';
import type { Gauges } from '#core/ports.ts';
import type { CopyJanitor } from '#core/restore/database-copy.ts';
import { findMachineSchedule } from '#core/retention/machine-schedule.ts';
import { getDeployedAgeLimitHours } from '#core/retention/standstill.ts';
import type { SnapshotJanitor } from '#core/snapshots/janitor.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { withoutSweep } from '#vault/files/remove.ts';
import { removeDatabaseCopy } from '#vault/records/database-copies.ts';
import { recordResults } from '#vault/records/evidence.ts';
import { prepareNodePass, type TrustedRequest } from '#vault/retention/node-pass.ts';
import { planRetention, type RetentionPlan, type RetentionRequest } from '#vault/retention/retain.ts';
import { isRetiredByStack } from '#vault/retention/retired-by-stack.ts';
import type { ExpirePorts } from '#vault/sets/expire.ts';
import type { RetainPolicy, retainNode } from './contract.ts';
import { removeExpiredCopies } from './copies.ts';
import { addFailedRunsIfQuotaTight } from './failed-runs.ts';
import { findForgotten, hasRemains } from './forgotten.ts';
import { deleteAbandonedCopies } from './intermediates.ts';

export interface RetainNodePorts extends ExpirePorts {
  readonly network: string;
  /** Where this function is deployed. Without it, only the scheduled nodes are pruned. */
  readonly stack?: AwsEnvironment;
  readonly snapshots: SnapshotJanitor;
  readonly intermediates?: IntermediateJanitor;
  readonly copyJanitor?: CopyJanitor;
  readonly policy: RetainPolicy;
  readonly lookupProtocol: (name: string) => Protocol;
  readonly gauges?: Gauges;
}

type Output = OutputOf<typeof retainNode>;

const NOTHING: Output = { expired: [], snapshots: [], busy: [], swept: 0, bytes: 0, damaged: [] };

export async function run(input: InputOf<typeof retainNode>, ports: RetainNodePorts): Promise<Output> {
  const { node } = input;
  const { copyJanitor } = ports;
  if (copyJanitor === undefined) return retainSets(node, ports);

  const copyPorts = { ...ports, network: NetworkName.parse(ports.network), copyJanitor };
  if ('removeCopy' in input) {
    const { name, by } = input.removeCopy;
    const busy = await removeDatabaseCopy(copyPorts, { node, name }, by);
    return { ...NOTHING, busy: [...busy] };
  }

  // Neither part may stop the other: a copy holds the node's keys, and retention frees the quota for the next backup.
  const failure = await catchLedgerholdError(removeExpiredCopies(node, copyPorts));
  const output = await retainSets(node, ports);
  if (failure !== undefined) throw failure;
  return output;
}

async function retainSets(node: NodeName, ports: RetainNodePorts): Promise<Output> {
  const { vault, network, signer, clock, janitor } = ports;
  const isScheduled = ports.policy.scheduled?.includes(node) === true;
  const pass = await prepareNodePass(
    await buildRequest(node, ports),
    {
      ...ports,
      // This saves the request that finding a node's scheduler takes.
      janitor: isScheduled ? janitor : withoutSweep(janitor),
      plan: (request) => planOnAws(request, ports.snapshots),
      record: (results, trust) =>
        recordResults({ vault, network, trust, signer, clock, by: 'retention' }, node, results),
    },
    { trigger: 'schedule' },
  );
  if (!isScheduled && !(await mayApplyToUnscheduled(pass.plan, ports))) return NOTHING;

  try {
    // First, because a node without snapshots never looks again.
    if (ports.intermediates !== undefined) await deleteAbandonedCopies(pass.plan, ports.intermediates, clock.now());

    const { expired, bytes, swept, ...removed } = await pass.apply();
    const damaged = pass.plan.damaged.map(({ set }) => set.stored.id);
    return { bytes, swept, ...truncateLists({ expired, damaged, ...removed }) };
  } finally {
    // The watchdog reports this too, but for a retired node only once an audit has named it.
    const waits = await pass.countWaits();
    if (waits > 0) ports.gauges?.set('PolicyWaits', waits, { network });
  }
}

/** Another scheduler's node keeps its backups, and its record of settings. The plan has read the manifests already. */
async function mayApplyToUnscheduled(plan: RetentionPlan, { vault, stack }: RetainNodePorts): Promise<boolean> {
  // These plans apply no policy.
  if (plan.isForgetting || plan.sets.length === 0) return true;

  const manifests = plan.sets.map(({ set }) => set.row.manifest);
  return stack !== undefined && isRetiredByStack(vault, stack, manifests);
}

async function buildRequest(node: string, ports: RetainNodePorts): Promise<RetentionRequest> {
  const { vault, network, signer, clock, policy, lookupProtocol } = ports;
  const { second } = policy;
  const { onlyWithSnapshots, ...ofNetwork } = policy.keep;
  const own = policy.own?.find(({ nodes }) => nodes.includes(node))?.keep;
  const snapshots = await ports.snapshots.list(node);

  return {
    vault,
    network,
    node,
    keep: own ?? (onlyWithSnapshots === true && snapshots.length === 0 ? {} : ofNetwork),
    isOwnPolicy: own !== undefined,
    timeZone: policy.timeZone,
    publicKeys: [await signer.publicKeyPem(), ...(policy.earlierKeys ?? [])],
    now: clock.now(),
    snapshots,
    maxGapHours: (protocol) => lookupProtocol(protocol).restore.maxAgeDays * 24,
    maxSetAgeHours: getDeployedAgeLimitHours(policy.longestSetAgeHours),
    pruningWindows: policy.pruningWindows,
    machine: findMachineSchedule(policy.machines, node),
    second: second && { keep: second.keep, findAddress: async () => ({ url: second.url }) },
  };
}

async function planOnAws(request: TrustedRequest, snapshots: SnapshotJanitor): Promise<RetentionPlan> {
  const { vault, node, trust, now } = request;

  let plan = await planRetention(request);
  // A backup that has finished since the listing would seem to have lost its snapshots.
  if (plan.damaged.length > 0) plan = await planRetention({ ...request, snapshots: await snapshots.list(node) });

  const forgotten = await findForgotten(plan, vault, trust, now);
  if (forgotten !== undefined) {
    const forgetting = await planRetention({ ...request, forgotten });
    // If holds keep all that is left of them, the policy still applies to the other backups.
    if (forgetting.sets.some((each) => !each.keep) || hasRemains(forgetting, forgotten)) plan = forgetting;
  }

  return addFailedRunsIfQuotaTight(plan, snapshots, now);
}

const truncateLists = <Lists extends Readonly<Record<string, readonly string[]>>>(lists: Lists) =>
  Object.fromEntries(Object.entries(lists).map(([name, list]) => [name, list.slice(0, 100)])) as {
    [Name in keyof Lists]: string[];
  };
