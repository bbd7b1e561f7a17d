import type { BaseContext } from '../../shared/context.ts';
import type { LightningdConfig } from '../plugin/lightningd-config.ts';
import { type PrecheckResult, runPrecheck } from '../plugin/precheck.ts';
import { findSettings } from '../plugin/settings.ts';
import { compareRows } from './compare-rows.ts';
import { loadLightningdConfig, type NodeRequest, openLocalNode } from './local-node.ts';
import { compareSecret, formatSecretStep } from './secret.ts';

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
  /** What could not be checked. */
  readonly open: readonly string[];
  /** Whether the node spools changes while its replica is unreachable. */
  readonly hasSpool: boolean;
}

/** Checks, before lightningd starts, that every change to its database will be replicated. */
export async function checkBeforeStart(ctx: BaseContext, { args, rows }: StartCheckRequest): Promise<StartCheck> {
  const config = await loadLightningdConfig(ctx, args);
  const precheck = await runPrecheck(config, ctx.childEnv);
  const isInSync = precheck.problems.length + precheck.open.length === 0;
  const database = rows === true && isInSync ? await compareRows(await openLocalNode(ctx, args)) : precheck;
  const secret = checkSecret(config, precheck.nodeId);
  const problems = [...database.problems, ...secret.problems];
  return {
    status: problems.length === 0 ? 'GUARDED' : 'UNGUARDED',
    folder: config.folder,
    problems,
    open: [...database.open, ...secret.open],
    hasSpool: (await findSettings(config.folder))?.spool !== undefined,
  };
}

function checkSecret(config: LightningdConfig, nodeId: string | undefined): PrecheckResult {
  // A new node accepts any secret, or creates one.
  if (nodeId === undefined) return { problems: [], open: [] };
  const secret = compareSecret(config, nodeId);
  if (secret.kind === 'unchecked') return { problems: [], open: [secret.why] };
  const step = formatSecretStep(secret, config.folder);
  return { problems: step === undefined ? [] : [step], open: [] };
}
