import { listChainCompanionNodes } from '#config/chain/payloads.ts';
import { runsOnAws } from '#config/from-aws.ts';
import type { SetNode } from '#config/nodes.ts';
import { isSetNode } from '#config/order.ts';
import { getRestoreAgeLimit } from '#config/restore/restore-policy.ts';
import type { Config } from '#config/schema.ts';
import { getInitialChainSettings, getIntervalSeconds } from '#config/sets/every.ts';
import type { Executions } from '#core/aws/executions.ts';
import { getChainIntervalSeconds } from '#core/chain/settings.ts';
import type { Assessment } from '#core/checks/findings.ts';
import { readOrElse, tryRead } from '#core/errors.ts';
import { formatIsoSeconds } from '#core/names.ts';
import { classifySetAge, type SetAge } from '#core/restore/set-age.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import type { Vault } from '#core/vault.ts';
import { isCantonLedger } from '#protocols/canton/ordering.ts';
import { getProtocol } from '#protocols/registry.ts';
import { mapNodes } from '#vault/access/concurrency.ts';
import { withRequestLimit } from '#vault/access/request-limit.ts';
import { readStoredOrDefaultSettings } from '#vault/chain/settings.ts';
import {
  listRunningExecutions,
  markAbortedExecutionsFailed,
  type RunningExecutions,
  type RunProgress,
  readRunProgress,
} from '../../backup/in-progress.ts';
import { type NodeBackupStatus, readNodeBackupStatus } from '../../backup/node-status.ts';
import { openExecutionsClientsForNodes } from '../../backup/open-executions.ts';
import type { VaultReads } from '../../checks/vault-reads.ts';
import type { Context } from '../../shared/context.ts';
import { getNodeAnswer, type NodeAnswer } from './answer.ts';
import type { OpenCopies } from './copies.ts';
import type { ExternalState, ExternalStateReader } from './external-state.ts';

/** The status of a node that is backed up in sets. */
export interface NodeStatus extends NodeBackupStatus, ExternalState, NodeAnswer {
  readonly everySeconds: number;
  readonly enabled: boolean;
  /** By component: the seconds since its newest capture started. */
  readonly rpoSeconds: Readonly<Record<string, number>>;
  readonly inProgress: RunProgress | undefined;
  /** Undefined without `aws`, where no copy can exist. */
  readonly copies?: OpenCopies | undefined;
  /** The age of the newest set. */
  readonly age?: SetAge;
  /** Until when a node that is restored from the newest set can catch up with its synchronizer. */
  readonly catchUpUntil?: string;
  /** Why Step Functions could not be queried. */
  readonly executionsError?: string;
}

/** Reads the status of the config's nodes that have sets, including the private payloads of chains. */
export async function readNodeStatuses(
  ctx: Context,
  assessment: Assessment,
  reads: VaultReads,
  readExternalState: ExternalStateReader,
): Promise<NodeStatus[]> {
  const { config } = ctx;
  const { now } = reads;
  const vault = withRequestLimit(await ctx.openVault());
  const executions = await queryRunningAwsExecutions(config);
  const readStatus = async (node: SetNode): Promise<NodeStatus> => {
    const checked = await reads.readNodeStatus(node.name);
    // A run that has ended since the checks began would look as if its execution had been stopped.
    const stored = checked.running.length === 0 ? checked : await readNodeBackupStatus(vault, node.name, now);
    const runs = await addAwsProgress(vault, stored, executions);
    const { last, capturedAt, recoveryPoint } = runs;
    const schedule = await readScheduleInForce(vault, node);
    const ages = Object.entries(capturedAt).map(
      ([component, at]) => [component, Math.round(getAgeSeconds(at, now))] as const,
    );
    return {
      ...runs,
      ...schedule,
      ...getNodeAnswer(assessment, runs),
      rpoSeconds: Object.fromEntries(ages),
      ...(recoveryPoint !== undefined && describeAge(node, recoveryPoint, now)),
      ...(await readExternalState(node, last)),
    };
  };
  const nodes = [...config.nodes.filter(isSetNode), ...listChainCompanionNodes(config)];
  return mapNodes(nodes, readStatus);
}

/** A chain's private payloads follow its settings in the vault. */
async function readScheduleInForce(vault: Vault, node: SetNode): Promise<Pick<NodeStatus, 'everySeconds' | 'enabled'>> {
  const { chain, enabled } = node;
  if (chain === undefined) return { everySeconds: getIntervalSeconds(node), enabled };
  const settings = await readStoredOrDefaultSettings(vault, chain.name, getInitialChainSettings(chain));
  return { everySeconds: getChainIntervalSeconds(settings), enabled: settings.enabled };
}

/** What Step Functions reports. Empty if no node is backed up on AWS. */
interface AwsExecutions {
  readonly client?: Executions;
  readonly running?: RunningExecutions | undefined;
  readonly error?: string | undefined;
}

async function queryRunningAwsExecutions(config: Config): Promise<AwsExecutions> {
  const deployed = config.nodes.filter((node) => runsOnAws(config, node)).map(({ name }) => name);
  const clients = deployed.length === 0 ? [] : await openExecutionsClientsForNodes(config, deployed);
  // Any of the clients can describe any execution, by its id.
  const [client] = clients;
  if (client === undefined) return {};
  const read = await tryRead(() => listRunningExecutions(clients));
  return read.failure === undefined ? { client, running: read.value } : { client, error: read.failure.message };
}

/** Corrects a node's stored runs with what Step Functions knows. */
async function addAwsProgress(
  vault: Vault,
  stored: NodeBackupStatus,
  { client, running, error }: AwsExecutions,
): Promise<NodeBackupStatus & Pick<NodeStatus, 'inProgress' | 'executionsError'>> {
  let executionsError = error;

  let corrected = stored;
  if (running !== undefined && client !== undefined) {
    const marked = await tryRead(() => markAbortedExecutionsFailed(stored, running, client));
    if (marked.failure === undefined) corrected = marked.value;
    else executionsError ??= marked.failure.message;
  }

  const inProgress = await readOrElse(
    () => readRunProgress(vault, corrected, running ?? [], client),
    (failure) => {
      executionsError ??= failure.message;
      return readRunProgress(vault, corrected, [], undefined);
    },
  );
  return { ...corrected, inProgress, ...(executionsError !== undefined && { executionsError }) };
}

function describeAge(node: SetNode, recoveryPoint: string, now: Date): Pick<NodeStatus, 'age' | 'catchUpUntil'> {
  const limit = getRestoreAgeLimit(node);
  const age = classifySetAge(recoveryPoint, now, limit);
  if (!isCantonLedger(getProtocol(node.protocol))) return { age };

  return { age, catchUpUntil: formatIsoSeconds(Date.parse(recoveryPoint) + limit.maxAgeDays * 86_400_000) };
}
