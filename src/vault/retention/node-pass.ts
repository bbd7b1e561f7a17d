/** The pass for one node in a vault that Ledgerhold signs for: every vault but that of a second account. */

import type { RetentionSettings } from '#core/decision/settings.ts';
import type { LedgerholdError } from '#core/errors.ts';
import type { Result } from '#core/evidence/record.ts';
import type { Vault } from '#core/vault.ts';
import { assertNotCached } from '../access/cached-view.ts';
import { resolveTrustedKeys, type Trust } from '../logs/trust.ts';
import { recordAwaitingCopy } from '../policy/awaiting-copy.ts';
import { openSettingsLogs, type SettingsLogs } from '../policy/settings.ts';
import type { ExpirePorts } from '../sets/expire.ts';
import type { Waits } from './decide.ts';
import { getSettings, type RetentionRequest } from './gather.ts';
import { type DecidedNodes, preparePass, type Trigger } from './pass.ts';
import { toRetentionResults } from './results.ts';
import { applyRetention, planRetention, type RetentionPlan, type RetentionResult } from './retain.ts';
import { recordReadBackWait } from './waits.ts';

export interface NodePassPorts extends ExpirePorts {
  /** Given if `vault` is the second vault. Both can be written on a full disk. */
  readonly firstVault?: Vault | undefined;
  /** Adds to the node's evidence. */
  record(results: readonly Result[], trust: Trust): Promise<unknown>;
  /** For a caller that reads or lists more before it decides. Default: `planRetention`. */
  readonly plan?: (request: TrustedRequest) => Promise<ReadPlan>;
  readonly onUnrecorded?: (error: LedgerholdError) => void;
}

export interface TrustedRequest extends RetentionRequest {
  readonly trust: Trust;
}

/** A plan, with what was read for it and is not on record yet. */
export interface ReadPlan extends RetentionPlan {
  readonly fileResults?: readonly Result[];
  readonly repositoryResults?: readonly Result[];
}

export interface NodePassOptions {
  readonly trigger: Exclude<Trigger, 'preview'>;
  /** The settings to record, if the request has fewer short rules because the disk is full. */
  readonly settings?: RetentionSettings | undefined;
}

export interface NodePass {
  readonly plan: RetentionPlan;
  apply(signal?: AbortSignal): Promise<RetentionResult>;
  /** The number of changes whose week is running. */
  countWaits(): Promise<number>;
}

const withTrust = async (request: RetentionRequest): Promise<TrustedRequest> => ({
  ...request,
  trust: await resolveTrustedKeys(request.firstVault ?? request.vault, request.publicKeys),
});

/** `prune --forget` names backups, and says nothing about the settings. */
const summarize = (plan: RetentionPlan): DecidedNodes => ({
  nodes: new Map(plan.sets.length === 0 || plan.isForgetting ? [] : [[plan.node, plan]]),
  isComplete: plan.coldRecord === undefined,
});

/** What the next scheduled pass would decide. */
export async function previewNodePass(given: RetentionRequest): Promise<RetentionPlan> {
  const request = await withTrust(given);
  const { vault, firstVault, node, trust, now } = request;

  const logs = openSettingsLogs(vault, firstVault, node, { trust });
  const decide = (waits: Waits) => planRetention({ ...request, ...waits });
  return (await preparePass({ trigger: 'preview', settings: getSettings(request), logs, now, decide, summarize })).plan;
}

/** Decides. Nothing is deleted before `apply`. */
export async function prepareNodePass(
  given: RetentionRequest,
  ports: NodePassPorts,
  { trigger, settings = getSettings(given) }: NodePassOptions,
): Promise<NodePass> {
  for (const vault of [given.vault, given.firstVault ?? given.vault]) assertNotCached(vault);

  const request = await withTrust(given);
  const { network, node, trust, now, machine } = request;
  const { vault, firstVault, signer, plan = planRetention, onUnrecorded } = ports;
  const logs = openSettingsLogs(vault, firstVault, node, { network, signer, trust });

  const decide = (waits: Waits): Promise<ReadPlan> => plan({ ...request, ...waits });
  const pass = await preparePass({ trigger, settings, machine, logs, now, decide, summarize, onUnrecorded });

  return {
    plan: pass.plan,
    countWaits: async () => (await logs.state.read())[logs.role].earlier.length,
    async apply(signal) {
      await markAwaitingCopy(pass.plan, logs, vault);
      const result = await pass.apply((decided) => carryOut(decided, request, ports, signal));

      if (trigger === 'schedule' && pass.plan.sets.length > 0)
        await recordReadBackWait(logs.state, logs.role, pass.plan, now);
      return result;
    },
  };
}

/** The record of settings remembers the last marker, so that a pass without news takes no request for it. */
async function markAwaitingCopy(plan: RetentionPlan, { record }: SettingsLogs, vault: Vault): Promise<void> {
  const { node, sets, awaitingCopy, isForgetting } = plan;
  if (isForgetting || String((await record.read()).awaitingCopy) === String(awaitingCopy)) return;

  const manifests = sets.flatMap(({ set }) => (awaitingCopy.includes(set.seq) ? set.row.manifest : []));
  await recordAwaitingCopy(vault, node, manifests);
}

async function carryOut(
  plan: ReadPlan,
  { trust }: TrustedRequest,
  ports: NodePassPorts,
  signal: AbortSignal | undefined,
): Promise<RetentionResult> {
  const { fileResults = [], repositoryResults = [] } = plan;
  const { firstVault } = ports;
  const record = (results: readonly Result[]) => ports.record(results, trust);
  if (fileResults.length > 0) await record(fileResults);

  // Ends the copy's reads and damage, which is all that an earlier release knows of a removal.
  const beforeExpiry = firstVault && ((seq: number) => record([{ kind: 'deleted', vault: 'second', seq }]));
  const result = await applyRetention(plan, { ...ports, beforeExpiry }, signal);

  if (firstVault === undefined) await record([...repositoryResults, ...toRetentionResults(plan)]);

  return result;
}
