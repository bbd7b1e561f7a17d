import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { getErrorMessage, LedgerholdError } from '#core/errors.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { isOnMemoryFileSystem } from '#io/system/memory-file-system.ts';
import { getDatabasePath, type LightningdConfig } from '#protocols/lightning/lightningd-config.ts';
import { tryReadDatabaseVars } from '../database-vars.ts';
import { NodeRuns } from '../node-running.ts';
import { readSettingsIfPresent } from '../plugin/settings.ts';
import { findSpoolDiskProblem, SPOOLS_FOLDER } from '../plugin/spool.ts';
import { listConfigProblems } from '../start/config-problems.ts';
import { type Preparation, prepareDatabase, type StartupFindings } from '../start/prepare-database.ts';
import type { Repair } from './json.ts';
import { loadConfiguredNode, loadLightningdConfig, type NodeRequest } from './local-node.ts';
import { compareHsmSecretWithNodeId, formatSecretRecoveryInstruction } from './secret.ts';

export interface StartCheckRequest extends NodeRequest {
  /** Also compares every row with the replica's newest database, which can take minutes. */
  readonly rows?: boolean;
  /** Seconds to wait for an unreachable replica. */
  readonly wait?: number;
}

export interface StartCheck extends StartupFindings {
  readonly status: 'GUARDED' | 'UNGUARDED';
  /** The node's network folder. */
  readonly folder: string;
  /** Undefined if the database was left as it was. */
  readonly repair?: Repair | undefined;
  /** Whether the node spools changes while its replica is unreachable. */
  readonly hasSpool: boolean;
}

/** Before lightningd starts, brings its database up to date, and checks that every change will be replicated. */
export async function checkBeforeStart(
  ctx: BaseContext,
  { args, rows = false, wait = 0 }: StartCheckRequest,
): Promise<StartCheck> {
  const config = await loadLightningdConfig(ctx, args);
  const hasSpool = (await readSettingsIfPresent(config.folder))?.spool !== undefined;
  const configProblems = await listConfigProblems(config, ctx.childEnv);
  // Without the plugin, or with another secret, the database may hold what the replica has never seen.
  const mayRepair = (nodeId: string | undefined) =>
    configProblems.length === 0 && checkHsmSecretMatchesNode(config, nodeId).problems.length === 0;
  const database = await loadConfiguredNode(ctx, args)
    .then((node) => prepareDatabase(ctx, node, { rows, waitMs: wait * 1000, mayRepair }))
    .catch((error: unknown) => {
      if (error instanceof NodeRuns || ctx.signal.aborted) throw error;
      return toProblem(error);
    });
  const nodeId = database.nodeId ?? tryReadDatabaseVars(getDatabasePath(config))?.nodeId;
  const secret = checkHsmSecretMatchesNode(config, nodeId);
  const spoolProblems = hasSpool ? listSpoolDiskProblems(config) : [];
  const problems = [...configProblems, ...(database.problems ?? []), ...spoolProblems, ...secret.problems];
  return {
    status: problems.length === 0 ? 'GUARDED' : 'UNGUARDED',
    folder: config.folder,
    problems,
    open: [...(database.open ?? []), ...secret.open],
    repair: database.repair,
    hasSpool,
  };
}

function toProblem(error: unknown): Preparation {
  const remedy = error instanceof LedgerholdError ? `. ${error.remedy.replace(/\.$/, '')}` : '';
  return { problems: [getErrorMessage(error) + remedy] };
}

function listSpoolDiskProblems(config: LightningdConfig): string[] {
  const file = getDatabasePath(config);
  const spools = join(config.folder, SPOOLS_FOLDER);
  const inMemory = isOnMemoryFileSystem(spools) ? `${spools} is in memory, so a reboot would lose it` : undefined;
  const problem = findSpoolDiskProblem(config.folder, existsSync(file) ? file : dirname(file)) ?? inMemory;
  const step = 'Make it a link to a folder on another disk, or run `ledgerhold lightning setup --alone-after 0`';
  return problem === undefined ? [] : [`${problem}. ${step}`];
}

function checkHsmSecretMatchesNode(config: LightningdConfig, nodeId: string | undefined): StartupFindings {
  // Without a node id the database is new, so any `hsm_secret` fits, and lightningd creates a missing one.
  if (nodeId === undefined) return { problems: [], open: [] };
  const secret = compareHsmSecretWithNodeId(config, nodeId);
  if (secret.kind === 'unchecked') return { problems: [], open: [secret.why] };
  const step = formatSecretRecoveryInstruction(secret, config.folder);
  return { problems: step === undefined ? [] : [step], open: [] };
}
