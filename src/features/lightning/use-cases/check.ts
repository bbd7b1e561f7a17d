import type { BaseContext } from '../../shared/context.ts';
import type { LightningdConfig } from '../plugin/lightningd-config.ts';
import { checkPluginAndDatabaseBeforeStart, type PrecheckResult } from '../plugin/precheck.ts';
import { readSettingsIfPresent } from '../plugin/settings.ts';
import { compareLocalRowsWithReplica } from './compare-rows.ts';
import { loadLightningdConfig, loadLocalNodeAndSettings, type NodeRequest } from './local-node.ts';
import { compareHsmSecretWithNodeId, formatSecretRecoveryInstruction } from './secret.ts';

export interface StartCheckRequest extends NodeRequest {
  /** Also compares every row with the replica's newest database, which can take minutes. */
  readonly rows?: boolean;
}

export interface StartCheck {
  readonly status: 'GUARDED' | 'UNGUARDED';
  /** The node's network folder. */
  readonly folder: string;
  /** Reasons not to start lightningd. */
  readonly problems: readonly string[];
  /** The checks that could not be done, one message each. */
  readonly open: readonly string[];
  /** Whether the node spools changes while its replica is unreachable. */
  readonly hasSpool: boolean;
}

/** Checks, before lightningd starts, that every change to its database will be replicated. */
export async function checkBeforeStart(ctx: BaseContext, { args, rows }: StartCheckRequest): Promise<StartCheck> {
  const config = await loadLightningdConfig(ctx, args);
  const precheck = await checkPluginAndDatabaseBeforeStart(config, ctx.childEnv);
  const isInSync = precheck.problems.length + precheck.open.length === 0;
  const database =
    rows === true && isInSync ? await compareLocalRowsWithReplica(await loadLocalNodeAndSettings(ctx, args)) : precheck;
  const secret = checkHsmSecretMatchesNode(config, precheck.nodeId);
  const problems = [...database.problems, ...secret.problems];
  return {
    status: problems.length === 0 ? 'GUARDED' : 'UNGUARDED',
    folder: config.folder,
    problems,
    open: [...database.open, ...secret.open],
    hasSpool: (await readSettingsIfPresent(config.folder))?.spool !== undefined,
  };
}

function checkHsmSecretMatchesNode(config: LightningdConfig, nodeId: string | undefined): PrecheckResult {
  // Without a node id the database is new, so any `hsm_secret` fits, and lightningd creates a missing one.
  if (nodeId === undefined) return { problems: [], open: [] };
  const secret = compareHsmSecretWithNodeId(config, nodeId);
  if (secret.kind === 'unchecked') return { problems: [], open: [secret.why] };
  const step = formatSecretRecoveryInstruction(secret, config.folder);
  return { problems: step === undefined ? [] : [step], open: [] };
}
