import * as z from 'zod';
import { isDrilledInFargate } from '#config/aws/drill-tasks.ts';
import { getDrilledNodes } from '#config/aws/drilled-nodes.ts';
import type { Config } from '#config/schema.ts';
import { getDrillMachineName, getDrillTaskMachineName } from '#core/aws/deployed-names.ts';
import { buildExecutionName, type Executions } from '#core/aws/executions.ts';
import { advise, DEPLOY, renderRemedy, setting } from '#core/checks/remedy.ts';
import { ignoreError } from '#core/errors.ts';
import { listData } from '#core/kinds/kinds.ts';
import { formatSetId } from '#core/names.ts';
import { DrillRecord } from '#core/sets/drill.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { readDocument } from '#vault/logs/documents.ts';
import { NoSuchSet, requireSetBySelector } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readNewestDrill } from '#vault/sets/drills.ts';
import { isOlderBackup } from '#vault/sets/older-tests.ts';
import { type ExecutionMessages, waitForExecutionOutput } from '../../backup/run-execution.ts';
import { detectSetup } from '../../shared/advice/setup.ts';
import type { VaultContext } from '../../shared/context.ts';
import { refuseOptions, UsageError, warnOfIgnoredOptions } from '../../shared/usage-error.ts';

export interface AwsDrill {
  readonly result: DrillRecord;
  readonly isOlder?: true;
  /** The vault key of the signed record. */
  readonly record: string;
  /** The ARN of the workflow's execution. */
  readonly execution: string;
}

interface TestRequest {
  readonly node: string;
  readonly by: 'person';
  readonly seq?: number;
}

/** Whether AWS runs a node's restore tests. It does not if it merely opens dumps, which this machine can fully restore. */
export const isDrilledOnAws = (ctx: VaultContext, node: string | undefined): boolean => {
  const config = ctx.access.vault === undefined ? ctx.findConfig()?.config : undefined;
  if (config === undefined) return false;
  return (
    isDrilledInFargate(config, node) || getDrilledNodes(config).some((each) => each.restores && each.node === node)
  );
};

/**
 * Drills a set on AWS if the config says that its node is drilled there. Undefined if the drill must run on this
 * machine, as for another vault or a named set without snapshots. Rejects with `UsageError` if only AWS could restore
 * that set, or if the software should be started here.
 */
export async function drillOnAwsIfConfigured(
  ctx: VaultContext,
  { node, set }: { readonly node?: string; readonly set?: string },
  { start, ...localOptions }: { readonly start?: string | undefined } = {},
): Promise<AwsDrill | undefined> {
  const config = ctx.access.vault === undefined ? ctx.findConfig()?.config : undefined;
  const givenNode = node ?? getOnlyNode(config);
  const named = set === undefined ? undefined : await findBackupInAws(ctx, set, givenNode);
  if (set !== undefined && named === undefined) return undefined;

  const name = named?.node ?? givenNode;
  const isTask = config !== undefined && isDrilledInFargate(config, name);
  // This machine can restore what a task can, so an option for it keeps the test here.
  const isLocal =
    ctx.access.record === false || [set, start, ...Object.values(localOptions)].some((each) => each !== undefined);
  const isDeployed = isTask ? !isLocal : isDrilledOnAws(ctx, name);
  if (config?.aws === undefined || name === undefined || !isDeployed) {
    assertTestableHere(ctx, named ?? (await findBackupInAws(ctx, 'latest', name)));
    return undefined;
  }

  const why = `the restore test of ${name} runs on AWS, with the settings of its stack`;
  refuseOptions({ start }, `has no effect: ${why}`);
  warnOfIgnoredOptions(ctx, { ...localOptions, publicKey: ctx.access.publicKey }, why);

  const { createDeploymentExecutionsClient } = await import('#aws/deployment/executions.ts');
  const machine = (isTask ? getDrillTaskMachineName : getDrillMachineName)(config.network);
  const asked = await buildRequest(ctx, name, named);
  return drillOnAws(ctx, asked, createDeploymentExecutionsClient(config.aws, machine), isTask);
}

/** The request has a `seq` only for an older backup, whose test has a log of its own. */
async function buildRequest(ctx: VaultContext, node: string, named: Manifest | undefined): Promise<TestRequest> {
  const isOlder = named !== undefined && (await isOlderBackup(await ctx.openVault(), node, named.seq));
  return { node, by: 'person', ...(isOlder && { seq: named.seq }) };
}

const getOnlyNode = (config: Config | undefined): string | undefined =>
  config?.nodes.length === 1 ? config.nodes[0]?.name : undefined;

/** The selected backup, if AWS keeps any of its data. */
async function findBackupInAws(
  ctx: VaultContext,
  selector: string,
  node: string | undefined,
): Promise<Manifest | undefined> {
  // Ignore a missing set here: a chain node has no sets, and for other nodes the drill itself reports the error.
  const set = await requireSetBySelector(await ctx.openVault(), selector, node).catch(ignoreError(NoSuchSet));
  return set !== undefined && listData(set.manifest.value, 'aws').length > 0 ? set.manifest.value : undefined;
}

const TURN_ON_TESTS = advise`Set ${setting('aws.drills')}: docs/aws/test.md.${DEPLOY} To test the second vault, use its account and the config.`;

/** A local server cannot restore what AWS keeps. Without this check, the drill would record the set as `unknown`. */
function assertTestableHere(ctx: VaultContext, manifest: Manifest | undefined): void {
  const kept = manifest === undefined ? [] : listData(manifest, 'aws');
  if (manifest === undefined || kept[0] === undefined) return;

  const names = kept.map(({ component }) => component).join(', ');
  throw new UsageError(
    `${formatSetId(manifest.node, manifest.seq)} has snapshots of ${kept[0].kind.place} (${names}), which only AWS can restore`,
    renderRemedy(TURN_ON_TESTS, detectSetup(ctx)).remedy,
  );
}

const ExecutionOutput = z.object({ drillCheck: z.object({ record: z.string() }) });

const UNFINISHED_TEXTS: ExecutionMessages = {
  unfinished: 'the restore test was recorded',
  afterStop: 'Run the restore test again. It first deletes the databases that this one has left.',
  afterInterrupt: () => 'The restore test continues on AWS. `ledgerhold status` shows its result when it has ended.',
};

/** Starts the drill workflow, waits for its end, and reads the record that it wrote. */
async function drillOnAws(
  ctx: VaultContext,
  asked: TestRequest,
  executions: Executions,
  isTask: boolean,
): Promise<AwsDrill> {
  const { node, seq } = asked;
  const name = buildExecutionName(node, 'drill', ctx.clock.now());
  const execution = await executions.start(name, { asked });
  const output = await waitForExecutionOutput(ctx, execution, executions, UNFINISHED_TEXTS);
  const vault = await ctx.openVault();
  // A task has no output. It succeeds only if it has added a record.
  const newest = isTask && (await readNewestDrill(vault, node, await resolveTrustedKeys(vault, [])));
  const record = newest ? newest.key : ExecutionOutput.parse(output).drillCheck.record;
  const stored = await readDocument(vault, record, DrillRecord);
  if (stored === undefined) throw new Error(`the restore test was recorded as ${record}, but that is missing`);
  return { result: stored.value, record, execution, ...(seq !== undefined && { isOlder: true }) };
}
