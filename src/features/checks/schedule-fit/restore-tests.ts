import { existsSync } from 'node:fs';
import { type DrillTaskPlan, isDrilledInFargate, planCopyDrillTasks, planDrillTasks } from '#config/aws/drill-tasks.ts';
import { getDrilledNodes } from '#config/aws/drilled-nodes.ts';
import type { AnyNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import { getRestoreTestSeconds } from '#config/restore/restore-tests.ts';
import type { Config } from '#config/schema.ts';
import { advise, DEPLOY, setting } from '#core/checks/remedy.ts';
import { type CheckFinding, toOkFinding, toWarnFinding } from '#core/checks/results.ts';
import { MAX_DRILL_HOURS } from '#core/drills/copies.ts';
import { MAX_OPEN_MINUTES, MAX_TASK_DISK_GIB, MAX_TASK_HOURS } from '#core/drills/limits.ts';
import { type DrillRecord, listUnopenedComponents } from '#core/sets/drill.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { mayExceed, suggestInterval } from '#core/time/schedule-fit.ts';
import { readFreeBytes } from '#local/disk/disk.ts';
import { isOtherProcessTesting } from '#local/disk/test-folder.ts';
import { findNewestSetSeq } from '#vault/logs/manifests.ts';
import type { Trust } from '#vault/logs/trust.ts';
import { findNewestPassedDrill } from '#vault/sets/drills.ts';
import { estimateRestoredBytes, getTestParentFolder } from '../../restore/shared/drill-folder.ts';
import type { CheckContext } from '../check.ts';

type Runner = 'serve' | 'fargate' | 'lambda';

export interface MeasuredTest {
  readonly node: AnyNode;
  readonly runner: Runner;
  /** The newest test that has passed. */
  readonly record: DrillRecord | undefined;
}

const GIB = 2 ** 30;

function findRunner(config: Config, node: AnyNode): Runner | undefined {
  if (isDrilledInFargate(config, node.name)) return 'fargate';
  if (getRestoreTestSeconds(config, node) !== undefined) return 'serve';
  if (config.aws?.drills === undefined) return undefined;
  return getDrilledNodes(config).some((each) => each.node === node.name) ? 'lambda' : undefined;
}

/** Undefined if the node has no scheduled restore test. */
export async function measureTest(
  { config, vault }: CheckContext,
  node: AnyNode,
  readTrust: () => Promise<Trust>,
): Promise<MeasuredTest | undefined> {
  const runner = findRunner(config, node);
  if (runner === undefined) return undefined;
  return { node, runner, record: await findNewestPassedDrill(vault, node.name, await readTrust()) };
}

const getSeconds = ({ startedAt, endedAt }: DrillRecord): number =>
  (Date.parse(endedAt) - Date.parse(startedAt)) / 1000;

const adviseOwnMachine = ({ name }: AnyNode): string =>
  `Run \`ledgerhold restore test --node ${name}\` regularly on a machine of yours.`;

/** Compares a test on AWS with its time limits. Those of `serve` have none, and are judged by `judgeTestQueue`. */
export function judgeTest({ node, runner, record }: MeasuredTest): CheckFinding[] {
  if (record === undefined)
    return [toOkFinding(`${node.name}: the time of a restore test is not measured, because none has passed yet`)];

  // The next test continues from the stored state.
  const isResumable = isChainNode(node) && node.restore?.storeState === true;
  if (runner === 'serve' || isResumable) return [];

  const longSteps = record.steps.filter(({ milliseconds }) => milliseconds >= MAX_OPEN_MINUTES * 60_000);
  const unread = listUnopenedComponents({ steps: longSteps });
  if (runner === 'lambda' && unread.length > 0) {
    const text = `${node.name}: a restore test on AWS cannot read the files of ${unread.join(', ')} in its ${MAX_OPEN_MINUTES} minutes`;
    return [
      toWarnFinding('RESTORE_TEST_PARTIAL', text, `Run \`ledgerhold verify --deep\` regularly on a machine of yours.`),
    ];
  }

  const limitHours = runner === 'fargate' ? MAX_TASK_HOURS : MAX_DRILL_HOURS;
  const text = `${node.name}: a restore test takes ${formatSeconds(getSeconds(record))}, and is stopped after ${limitHours} h`;
  if (!mayExceed(getSeconds(record), limitHours * 3600)) return [toOkFinding(text)];

  if (runner === 'lambda')
    return [toWarnFinding('RESTORE_TEST_SLOW', text, 'Find the slow step in the execution of its workflow.')];
  const remedy = isChainNode(node)
    ? advise`Set ${setting('restore.storeState', 'true')}, so that each test continues the previous one.`
    : advise`Raise \`cpu\` and \`memory\` in ${setting('aws.drills.fargate')}.`;
  return [toWarnFinding('RESTORE_TEST_OUTLASTS_LIMIT', text, advise`${remedy}${DEPLOY}`)];
}

/** `serve` tests one node at a time, so the sum must fit. */
export function judgeTestQueue({ restoreTests }: Config, tests: readonly MeasuredTest[]): CheckFinding[] {
  const records = tests.filter(({ runner }) => runner === 'serve').flatMap(({ record }) => record ?? []);
  if (restoreTests?.every === undefined || records.length === 0) return [];

  const seconds = records.reduce((sum, record) => sum + getSeconds(record), 0);
  const text = `the restore tests of ${formatCount(records.length, 'node')} take ${formatSeconds(seconds)} in all, and are due every ${formatSeconds(restoreTests.every)}`;
  if (!mayExceed(seconds, restoreTests.every)) return [toOkFinding(text)];

  const interval = suggestInterval((each) => !mayExceed(seconds, each));
  return [
    toWarnFinding(
      'RESTORE_TESTS_OUTLAST_INTERVAL',
      text,
      advise`Raise ${setting('restoreTests.every')} to ${interval}.${DEPLOY}`,
    ),
  ];
}

/** Compares the space that a test of the newest backup will ask for with each disk on which one is scheduled. */
export async function checkTestDisks(ctx: CheckContext, node: AnyNode): Promise<CheckFinding[]> {
  const { config, vault } = ctx;
  const isTested = findRunner(config, node) !== undefined || config.secondVault?.drills !== undefined;
  const seq = isTested ? await findNewestSetSeq(vault, node.name) : 0;
  if (seq === 0) return [];

  const bytes = await estimateRestoredBytes(vault, node.name, seq);
  return [
    ...judgeTaskDisk(node, bytes, planDrillTasks(config), 'aws.drills.fargate'),
    ...judgeTaskDisk(node, bytes, planCopyDrillTasks(config), 'secondVault.drills.fargate'),
    ...(findRunner(config, node) === 'serve' ? await checkOwnDisk(ctx, node, bytes) : []),
  ];
}

/** The image takes a part of a task's disk. */
const IMAGE_GIB = 2;

/** `key`: where the config has the size of the plan's tasks. */
export function judgeTaskDisk(
  node: AnyNode,
  bytes: number,
  plan: DrillTaskPlan | undefined,
  key: string,
): CheckFinding[] {
  if (plan === undefined || !plan.nodes.some((each) => each.node === node.name)) return [];

  const neededGib = Math.ceil(bytes / GIB) + IMAGE_GIB;
  if (neededGib <= plan.size.disk) return [];

  const text = `${node.name}: a restore test needs about ${neededGib} GiB of disk, and the tasks of \`${key}\` have ${plan.size.disk} GiB`;
  if (neededGib > MAX_TASK_DISK_GIB)
    return [
      toWarnFinding(
        'RESTORE_TEST_TOO_LARGE',
        text,
        `Fargate allows at most ${MAX_TASK_DISK_GIB} GiB. ${adviseOwnMachine(node)}`,
      ),
    ];
  return [
    toWarnFinding(
      'RESTORE_TEST_DISK_SMALL',
      text,
      advise`Raise \`disk\` in ${setting(key)} to at least ${String(neededGib)}.${DEPLOY}`,
    ),
  ];
}

async function checkOwnDisk(ctx: CheckContext, node: AnyNode, bytes: number): Promise<CheckFinding[]> {
  const folder = getTestParentFolder(ctx);
  if (!existsSync(folder)) {
    const text = `${node.name}: no restore test can run, because ${folder} does not exist`;
    const remedy = advise`Create that folder or mount its disk, and restart \`serve\`. Or correct ${setting('restoreTests.dir')}.`;
    return [toWarnFinding('RESTORE_TEST_FOLDER_MISSING', text, remedy)];
  }

  const free = await readFreeBytes(folder);
  // A running test has taken its space already.
  if (bytes <= free || (await isOtherProcessTesting(folder, ctx.vault.url))) return [];

  const text = `${node.name}: a restore test needs about ${formatBytes(bytes)}, and ${folder} has ${formatBytes(free)} free`;
  return [
    toWarnFinding(
      'RESTORE_TEST_DISK_SMALL',
      text,
      advise`Set ${setting('restoreTests.dir')} to a folder on a larger disk.${DEPLOY}`,
    ),
  ];
}
