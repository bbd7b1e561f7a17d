import { runsOnAws } from '#config/from-aws.ts';
import type { AnyNode } from '#config/nodes.ts';
import { isSetNode } from '#config/order.ts';
import { findArchive } from '#config/sets/archives.ts';
import { assignNodes, type CheckFinding, toOkFinding } from '#core/checks/results.ts';
import { LedgerholdError } from '#core/errors.ts';
import { isSameVault, type Vault } from '#core/vault.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { mapNodes } from '#vault/access/concurrency.ts';
import { resolveTrustedKeys, type Trust } from '#vault/logs/trust.ts';
import { openVault } from '../../shared/vaults.ts';
import type { Check, CheckContext } from '../check.ts';
import { judgeBackup, judgeBackupQueue, type MeasuredBackup, measureBackup } from './backups.ts';
import { checkCopyTime } from './copies.ts';
import { checkTestDisks, judgeTest, judgeTestQueue, type MeasuredTest, measureTest } from './restore-tests.ts';

/** Compares the measured backups, copies and restore tests with their intervals and limits. It only warns. */
export const scheduleFitCheck: Check = {
  id: 'schedule-fit',
  title: 'schedule fit',
  run: async (ctx) => {
    const { config, vault } = ctx;
    const readTrust = memoizeFirstCall(async () => resolveTrustedKeys(vault, await ctx.readTrustedKeys()));
    const second = config.secondVault && (await openVault(config.secondVault, ctx));
    const archives = ctx.setNodes.flatMap(({ name }) => findArchive(config, name) ?? []);

    const nodes = await mapNodes([...ctx.setNodes, ...archives, ...ctx.chains], (node) =>
      checkNode(ctx, node, second, readTrust).catch((error: unknown) => toUnmeasured(node, error)),
    );

    const backups = nodes.flatMap(({ backup }) => backup ?? []);
    const served = backups.filter(({ node }) => !runsOnAws(config, node) && node.fargate === undefined);
    const tests = nodes.flatMap(({ test }) => test ?? []);
    return [
      ...nodes.flatMap(({ findings }) => findings),
      ...judgeBackupQueue(served),
      ...judgeTestQueue(config, tests),
    ];
  },
};

interface MeasuredNode {
  readonly backup?: MeasuredBackup | undefined;
  readonly test?: MeasuredTest | undefined;
  readonly findings: readonly CheckFinding[];
}

async function checkNode(
  ctx: CheckContext,
  node: AnyNode,
  second: Vault | undefined,
  readTrust: () => Promise<Trust>,
): Promise<MeasuredNode> {
  const findings: CheckFinding[] = [];

  const backup = isSetNode(node) ? await measureBackup(ctx.vault, node) : undefined;
  if (backup !== undefined) findings.push(...judgeBackup(backup));

  const isCopied = second !== undefined && !isSameVault(second, ctx.vault);
  if (isCopied) findings.push(...(await checkCopyTime(ctx, second, node)));

  const test = await measureTest(ctx, node, readTrust);
  if (test !== undefined) findings.push(...judgeTest(test));
  findings.push(...(await checkTestDisks(ctx, node)));

  return { backup, test, findings: assignNodes([node.name], findings) };
}

/** Other checks report a vault or a key that cannot be read, with the remedy and the exit code. */
function toUnmeasured({ name }: AnyNode, error: unknown): MeasuredNode {
  if (!(error instanceof LedgerholdError)) throw error;
  return { findings: [toOkFinding(`${name}: the schedule is not measured: ${error.message}`)] };
}
