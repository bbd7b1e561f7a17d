import type { EthereumNode } from '#config/nodes.ts';
import {
  type CheckFinding,
  toFailFinding,
  toOkFinding,
  toSkippedFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { LedgerholdError } from '#core/errors.ts';
import { listBackedUpPaths } from '#features/backup/chain/own-node.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { resolveDeployment } from '#features/restore/deployment/open.ts';
import { hasKeySecrets } from '#protocols/schema/chain-node.ts';
import { compareWithRunningNode, type NodeComparison } from '../restore/compare-node.ts';
import { assertImagePresent } from '../restore/container.ts';
import { tryReadConfigFile } from '../restore/import-options.ts';
import { findMountProblem } from '../restore/mounted-datadir.ts';
import {
  coversPath,
  describeLeftOut,
  findMountedFiles,
  LEFT_OUT_REMEDY,
  mergeWithMounted,
} from '../restore/mounted-files.ts';
import { resolveProgram } from '../restore/settings.ts';
import { describeUnsavedFiles, listUnsavedFiles } from '../restore/unsaved-files.ts';

/** For `doctor`: what the own node needs besides its blocks, to start after a recovery. */
export async function checkNodeSetup(ctx: CheckContext, node: EthereumNode): Promise<CheckFinding[]> {
  const comparison = await compareWithRunningNode(ctx, ctx, node);
  const hasDifference = comparison !== undefined && comparison.differences.length > 0;

  const findings = [
    ...(comparison === undefined ? [] : toFindings(comparison)),
    ...(await checkReferencedFiles(ctx, node, comparison)),
    ...(hasDifference ? [] : await checkContainer(ctx, node)),
  ];
  return findings.map((finding) => ({ ...finding, text: `${node.name}: ${finding.text}` }));
}

function toFindings({ differences, unchecked }: NodeComparison): CheckFinding[] {
  const findings = [
    ...differences.map(({ text, remedy }) => toFailFinding('NODE_UNSUITED', text, remedy)),
    ...unchecked.map(({ text, remedy }) => toSkippedFinding('NODE_NOT_COMPARED', text, remedy)),
  ];
  return findings.length > 0 ? findings : [toOkFinding('the restored data would suit the running node')];
}

/** Whether the vault has the files that the config lists is another check. */
async function checkReferencedFiles(
  ctx: CheckContext,
  node: EthereumNode,
  comparison: NodeComparison | undefined,
): Promise<CheckFinding[]> {
  const { client, restore } = node;
  const { files: ofProcess, mounts: ofService } = comparison ?? {};
  const { container } = resolveProgram(client, restore, ctx.path);
  const datadir = restore?.datadir === undefined ? 'DATADIR' : ctx.path(restore.datadir);
  const setup = { client, places: { args: restore?.args ?? [], container, datadir }, environment: ctx.childEnv };

  // A start script may copy the key to where the client reads it.
  const needsKeyFile = restore?.keyFile === undefined && restore?.keyKeptElsewhere !== true && !hasKeySecrets(node);

  const isBackedUp = (path: string) =>
    listBackedUpPaths(ctx.config, node).some((each) => coversPath(ctx.path(each), path));
  const named = listUnsavedFiles({
    ...setup,
    configText: await tryReadConfigFile(setup),
    seen: [ofProcess?.files ?? [], (needsKeyFile && ofProcess?.keyFile) || []].flat(),
    isBackedUp,
    isKeyKeptElsewhere: restore?.keyKeptElsewhere === true,
  });

  const mounted = findMountedFiles({
    client,
    mounts: ofService ?? container?.mounts ?? {},
    datadir,
    configFolder: ctx.path('.'),
    keyFile: locateKeyFile(ctx, node, comparison),
    isBackedUp: (path) =>
      isBackedUp(path) || [ofProcess?.keyFile ?? [], named].flat().some((each) => coversPath(each, path)),
  });
  const findings = toUnsavedFindings(ctx, mergeWithMounted(named, mounted));
  if (mounted.leftOut.length > 0)
    findings.push(toSkippedFinding('NODE_NOT_COMPARED', describeLeftOut(mounted), LEFT_OUT_REMEDY));
  return findings;
}

const locateKeyFile = (
  ctx: CheckContext,
  { restore }: EthereumNode,
  comparison: NodeComparison | undefined,
): string | undefined => (restore?.keyFile === undefined ? comparison?.files?.keyFile : ctx.path(restore.keyFile));

function toUnsavedFindings(ctx: CheckContext, unsaved: readonly string[]): CheckFinding[] {
  if (unsaved.length === 0) return [];

  // A member's copy cannot hold a node's files.
  if (ctx.config.vault.readOnly === true)
    return [{ ...toOkFinding(describeUnsavedFiles(unsaved)), remedy: 'Keep copies of them yourself.' }];

  const remedy =
    'Name the node’s key as `restore.keyFile`, and the others under `restore.files`. Both need `encryption`.';
  return [toWarnFinding('NODE_FILES_UNLISTED', describeUnsavedFiles(unsaved), remedy)];
}

/** Only warns, because restores may run on another machine. */
async function checkContainer(
  ctx: CheckContext,
  { client, restore, deployment }: EthereumNode,
): Promise<CheckFinding[]> {
  const { container, datadir } = restore ?? {};
  if (container === undefined) return [];

  try {
    await assertImagePresent(container, ctx.childEnv);

    const { compose: project } = resolveDeployment(ctx, deployment);
    if (project === undefined || datadir === undefined) return [];

    const problem = await findMountProblem(ctx, {
      client,
      project,
      service: container.service,
      datadir: ctx.path(datadir),
      args: restore?.args,
    });
    return problem === undefined ? [] : [toWarnFinding('DATADIR_NOT_MOUNTED', problem.text, problem.remedy)];
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return [toWarnFinding('CLIENT_UNSUITABLE', error.message, error.remedy)];
  }
}
