import * as z from 'zod';
import type { CliContext, CommandResult } from '../../../cli/command.ts';
import type { ExitCode } from '../../../cli/exit-codes.ts';
import { drillNouns, drillText } from '../../../cli/render/restore/drill.ts';
import { getDrilledNodes } from '../../../config/drilled-nodes.ts';
import { getDrillMachineName } from '../../../core/deployed-names.ts';
import { buildExecutionName, type Executions } from '../../../core/executions.ts';
import { formatSetId } from '../../../core/names.ts';
import { DrillRecord } from '../../../core/sets/drill.ts';
import { isReference } from '../../../core/snapshots/janitor.ts';
import type { Vault } from '../../../core/vault.ts';
import { readDocument } from '../../../vault/documents.ts';
import { findSet, NoSuchSet } from '../../../vault/manifests.ts';
import { outputOnAws, type Unended } from '../../backup/backup-on-aws.ts';
import { type LoadedConfig, loadedIfThere } from '../../shared/config.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { openVault, vaultMeant } from '../../shared/vaults.ts';

/** What `ledgerhold drill` was given. */
interface Asked {
  readonly node?: string;
  readonly set?: string;
  readonly vault?: string;
}

/**
 * Drills the newest set on AWS if the config says that this node is drilled there. Undefined if it must be done here, as for
 * a certain set or another vault.
 */
export async function drillIfDeployed(shell: CliContext, given: Asked): Promise<CommandResult | undefined> {
  const { node, set, vault } = given;
  const loaded = vault === undefined ? await loadedIfThere(shell) : undefined;
  // The drill says that a config is missing.
  if (loaded === undefined && vault === undefined) return undefined;
  const { aws, network = '', nodes = [] } = loaded?.config ?? {};
  const name = node ?? (nodes.length === 1 ? nodes[0]?.name : undefined);
  // Dumps can be restored here, and AWS only opens them.
  const drilled =
    loaded !== undefined && getDrilledNodes(loaded.config).some((each) => each.restores && each.node === name);
  if (set !== undefined || loaded === undefined || aws === undefined || name === undefined || !drilled) {
    await refuseSnapshots(await vaultMeant(shell, given), set ?? 'latest', name, drilled);
    return undefined;
  }
  const { openExecutions } = await import('../../../aws/executions.ts');
  return drillOnAws(shell, loaded, name, openExecutions(aws, getDrillMachineName(network)));
}

/** A server on this machine cannot restore them. Without this, the record would say that the set is doubtful. */
async function refuseSnapshots(vault: Vault, wanted: string, node: string | undefined, drilled: boolean) {
  const set = await findSet(vault, wanted, node).catch((error: unknown) => {
    // It may be a chain. If not, the drill says what is missing.
    if (error instanceof NoSuchSet) return undefined;
    throw error;
  });
  const { components = [], node: owner = '', seq = 0 } = set?.manifest.value ?? {};
  const inRds = components.filter(({ artifacts }) => artifacts.some(isReference)).map(({ component }) => component);
  if (inRds.length === 0) return;
  throw new UsageError(
    `${formatSetId(owner, seq)} has snapshots of RDS (${inRds.join(', ')}), which only AWS can restore`,
    drilled
      ? `\`ledgerhold drill --node ${owner}\` restores the newest set there.`
      : 'Write `aws.drills` into the config and deploy it: docs/drills.md.',
  );
}

/** The part of an execution's result that is shown. */
const Ended = z.object({ drillCheck: z.object({ record: z.string() }) });

const EXIT: Readonly<Record<DrillRecord['outcome'], ExitCode>> = { passed: 0, failed: 1, unknown: 3 };

const DRILL: Unended = {
  missing: 'the drill was recorded',
  afterStop: 'Run the drill again. It first deletes the databases that this one has left.',
  afterInterrupt: () => 'The drill continues on AWS. `ledgerhold status` shows its result when it has ended.',
};

/** Starts a drill of the newest set on AWS, waits for its end, and reports it like a local one. */
async function drillOnAws(
  shell: CliContext,
  { config, path }: LoadedConfig,
  node: string,
  executions: Executions,
): Promise<CommandResult> {
  const name = buildExecutionName(node, 'drill', shell.clock.now());
  const execution = await executions.start(name, { asked: { node, by: 'person' } });
  const { record: key } = Ended.parse(await outputOnAws(shell, execution, executions, DRILL)).drillCheck;
  const record = await readDocument(await openVault(config.vault, path), key, DrillRecord);
  if (record === undefined) throw new Error(`the drill was recorded as ${key}, but that is missing`);
  const { value } = record;
  return {
    exit: EXIT[value.outcome],
    code: `DRILL_${value.outcome.toUpperCase()}`,
    data: { ...drillNouns(value, key), execution },
    text: drillText(value, key, 'on AWS'),
  };
}
