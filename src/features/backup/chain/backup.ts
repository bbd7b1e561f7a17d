import { getDeploymentIfChainRunsOnAws } from '#config/from-aws.ts';
import type { EthereumNode } from '#config/nodes.ts';
import type { BlockRange, ChainRecord } from '#core/chain/chain.ts';
import { formatKeySecretProblem } from '#core/chain/key-secrets.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { hasKeySecrets } from '#protocols/schema/chain-node.ts';
import { readCitedRecord } from '#vault/chain/history.ts';
import { openKeySecretProblems } from '#vault/chain/key-secrets.ts';
import { readChainState } from '#vault/chain/state.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import type { Context } from '../../shared/context.ts';
import { listSigningKeyWarnings } from '../../shared/signing-keys.ts';
import { openVault } from '../../shared/vaults.ts';
import { restartStoppedNodesOrWarn } from '../halted-nodes.ts';
import type { BackupRequest } from '../run-backup.ts';
import type { ChainProgress } from '../runtime/chain.ts';
import { createWarningReporter } from '../warn.ts';
import { runChainOnAws } from './on-aws.ts';
import { type ChainDeps, type ChainResult, isFailureOfNodes, runChainBackupLocally } from './run.ts';
import { type RunWarnings, readRunWarnings } from './run-warnings.ts';
import { storeNodeFilesOrWarn } from './store-files.ts';

export interface ChainBackupOutcome extends ChainResult, RunWarnings {
  /** The files that this slot added to the history, in block order. */
  readonly files: readonly ChainRecord[];
  /** The number of files in the whole history, without orphaned ones. */
  readonly historyFiles: number;
  /** The ARN of the Step Functions execution, if the run was on AWS. */
  readonly execution?: string;
}

/** Exports a chain's new blocks: on AWS if the chain is deployed there, otherwise on this machine. */
export async function backUpChain(
  ctx: Context,
  node: EthereumNode,
  request: BackupRequest,
): Promise<ChainBackupOutcome> {
  const deployment = getDeploymentIfChainRunsOnAws(ctx.config, node);
  const { clock, signal } = ctx;
  const warn = createWarningReporter(ctx);
  if (deployment !== undefined) {
    const result = await runChainOnAws(ctx, node, request, deployment).catch(async (error: unknown) => {
      if (isFailureOfNodes(error))
        await storeNodeFilesOrWarn(ctx, node, { vault: await openVault(ctx.config.vault, ctx), clock, warn });
      throw error;
    });
    await storeNodeFilesOrWarn(ctx, node, { vault: result.vault, clock, warn });
    if (hasKeySecrets(node)) for (const warning of await readKeySecretWarnings(result)) warn(warning);
    return summarizeRun(ctx, result, []);
  }
  await restartStoppedNodesOrWarn(ctx, clock, warn);
  const keyWarnings = await listSigningKeyWarnings(ctx);
  for (const warning of keyWarnings) warn(warning);
  const progress = createChainProgressCallbacks(ctx);
  return summarizeRun(
    ctx,
    await runChainBackupLocally(ctx, node, request, { clock, signal, warn, ...progress }),
    keyWarnings,
  );
}

/** A backup on AWS leaves them in the vault. */
async function readKeySecretWarnings({ vault, manifest }: ChainResult): Promise<string[]> {
  const { node, signer } = manifest.value;
  const trust = await resolveTrustedKeys(vault, [signer]);
  const problems = await openKeySecretProblems(vault, node, { trust }).read();

  return problems?.map(formatKeySecretProblem) ?? ['no backup has read `restore.keySecrets` yet. Deploy the config'];
}

/** Reads the files and warnings of a sealed run from the vault, and reports these warnings. */
async function summarizeRun(
  ctx: Context,
  result: ChainResult & Pick<ChainBackupOutcome, 'execution'>,
  earlierWarnings: readonly string[],
): Promise<ChainBackupOutcome> {
  const { vault, manifest } = result;
  const state = await readChainState(vault, manifest.value.node);
  const { warnings, backlog, replaced } = await readRunWarnings(vault, manifest.value);
  for (const message of warnings) ctx.report({ type: 'warning', message });
  const added = await mapConcurrent(manifest.value.records, ({ key, sha256 }) => readCitedRecord(vault, key, sha256));
  return {
    ...result,
    files: added.map(({ value }) => value),
    historyFiles: state.files,
    warnings: [...earlierWarnings, ...warnings],
    backlog,
    replaced,
  };
}

/** The shortest time between two lines about blocks that were read. */
const PROGRESS_INTERVAL_MS = 5_000;

/** Creates the callbacks that turn the events of a chain's run into lines of progress. */
export function createChainProgressCallbacks(
  { report }: Pick<Context, 'report'>,
  prefix = '',
): Pick<ChainDeps, 'onStep' | 'onBlocks'> {
  const note = (line: string, isDetail = false) =>
    report({ type: isDetail ? 'detail' : 'progress', message: `${prefix}${line}` });
  let reportedAt = performance.now();
  const onBlocks = ({ start, end }: BlockRange, count: number) => {
    if (performance.now() - reportedAt < PROGRESS_INTERVAL_MS) return;
    reportedAt = performance.now();
    note(`blocks ${start} to ${end}: ${count} of ${end - start + 1} read`);
  };
  let previous = '';
  const onStep = (step: ChainProgress) => {
    const line = describeChainStep(step);
    if (line !== previous) note(line, step.kind === 'stored');
    previous = line;
  };
  return { onStep, onBlocks };
}

function describeChainStep(step: ChainProgress): string {
  if (step.kind === 'unreachable') return `${step.message}; waiting up to 5 minutes for it to come back`;
  if (step.kind === 'stored') {
    const action = step.adopted ? 'verified again, from an earlier attempt' : 'verified and stored';
    return `${step.file}: ${formatCount(step.blocks, 'block')} ${action}, ${formatBytes(step.size)}`;
  }
  const next = step.start > step.end ? 'it is backed up already' : `backing up from block ${step.start}`;
  const agreed = `the validators agreed on block ${step.end}; ${next}`;
  if (step.orphaned === 0) return agreed;
  const orphaned = formatCount(step.orphaned, 'older file has', 'older files have');
  return `${agreed}; ${orphaned} blocks that the chain has replaced`;
}

/** Summarizes a chain file for JSON results. `ChainFileJson` is the schema. */
export const toChainFileJson = ({ file, start, end, transactions }: ChainRecord) => ({
  ...file,
  start,
  end,
  blocks: end.number - start.number + 1,
  transactions,
});
