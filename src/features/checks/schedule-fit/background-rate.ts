import { isBackedUpOnAws } from '#config/aws/capture-sources.ts';
import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import type { Config } from '#config/schema.ts';
import { advise, setting } from '#core/checks/remedy.ts';
import { type CheckFinding, toOkFinding, toUnreadFinding, toWarnFinding } from '#core/checks/results.ts';
import { tryRead } from '#core/errors.ts';
import { DEFAULT_READ_BACK_BYTES_PER_DAY } from '#core/evidence/due.ts';
import type { Member } from '#core/members/members.ts';
import { allowsReadBack, READ_BACK_DAYS } from '#core/members/read-back.ts';
import {
  type BackgroundLoad,
  estimateDailyReads,
  findSufficientRate,
  getCopyDeadlineSeconds,
  sumDailyBytes,
  sumStoredBytes,
} from '#core/read-back/background-load.ts';
import type { ReadLoad } from '#core/read-back/forecast.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { DAY_SECONDS } from '#core/time/schedule.ts';
import { mayExceed } from '#core/time/schedule-fit.ts';
import { mapNodes } from '#vault/access/concurrency.ts';
import { readBytesAddedByNewestSet } from '#vault/sets/newest.ts';
import { isMemberDisabled } from '../../members/disabled.ts';
import type { Check, CheckContext } from '../check.ts';
import { type MeasuredNode, measureNodes } from '../vault/read-back-budget.ts';

interface NodeLoad extends BackgroundLoad {
  readonly name: string;
}

/** Compares `backgroundRateLimit` with the copies, read-backs and deliveries that the schedule causes. It only warns. */
export const backgroundRateCheck: Check = {
  id: 'background-rate',
  title: 'background rate',
  run: async (ctx) => {
    const { backgroundRateLimit: rate } = ctx.config;
    if (rate === undefined) return [];

    const read = await tryRead(() => measureLoads(ctx));
    if (read.failure !== undefined) return [toUnreadFinding('the sizes of the backups', read.failure)];

    const loads = read.value;
    if (loads.length === 0)
      return [toOkFinding(`whether ${formatBytes(rate)}/s fit the schedule is known after the first backup`)];
    return judgeRate(loads, rate);
  },
};

async function measureLoads(ctx: CheckContext): Promise<NodeLoad[]> {
  const registered = ctx.chains.length === 0 ? [] : (await ctx.reads.readMembers()).members;
  const members = registered.map(({ value }) => value).filter((member) => getsBytesFromHere(ctx.config, member));

  return mapNodes(await measureNodes(ctx), (measured) => measureLoad(ctx, measured, members));
}

/** Within AWS, S3 copies the files itself. */
function getsBytesFromHere(config: Config, member: Member): boolean {
  const { destination, environmentBackupTarget } = member;
  if (destination === null || !environmentBackupTarget || isMemberDisabled(config, member)) return false;

  const isVaultOnAws = config.vault.s3 !== undefined && config.vault.s3.endpoint === undefined;
  const isMemberOnAws = 'bucket' in destination && destination.endpoint === undefined;
  return !(isVaultOnAws && isMemberOnAws);
}

async function measureLoad(
  { config, vault }: CheckContext,
  { node, load }: MeasuredNode,
  members: readonly Member[],
): Promise<NodeLoad> {
  const isChain = load.kind === 'chain';
  const isCopiedHere = config.secondVault !== undefined && !isSecondVaultCopiedOnAws(config);
  const budget = isBackedUpOnAws(config, node) ? 0 : (config.readBack?.perDay ?? DEFAULT_READ_BACK_BYTES_PER_DAY);
  const addedBytes = isChain ? getNewestFileBytes(load) : ((await readBytesAddedByNewestSet(vault, node.name)) ?? 0);

  return {
    name: node.name,
    everySeconds: load.everySeconds,
    copyBytes: isCopiedHere ? addedBytes : 0,
    readBackBytesPerDay: estimateDailyReads(load, budget),
    deliveryBytesPerDay: isChain ? estimateDailyDeliveries(load, members) : 0,
  };
}

const getNewestFileBytes = ({ backups }: ReadLoad): number => sumStoredBytes(backups.first.slice(-1));

function estimateDailyDeliveries(load: ReadLoad, members: readonly Member[]): number {
  const sent = (members.length * getNewestFileBytes(load) * DAY_SECONDS) / load.everySeconds;
  const readBack = (members.filter(allowsReadBack).length * sumStoredBytes(load.backups.first)) / READ_BACK_DAYS;
  return sent + readBack;
}

export function judgeRate(loads: readonly NodeLoad[], rate: number): CheckFinding[] {
  const describe = (bytes: number): string =>
    `${formatSeconds(Math.ceil(bytes / rate))} for ${formatBytes(Math.round(bytes))} at ${formatBytes(rate)}/s`;
  const dailyBytes = sumDailyBytes(loads);
  const ofDay = `a day’s copies, read-backs and deliveries take ${describe(dailyBytes)}`;

  const problems = loads
    .filter((load) => mayExceed(load.copyBytes / rate, getCopyDeadlineSeconds(load)))
    .map((load) => {
      const deadline = formatSeconds(getCopyDeadlineSeconds(load));
      return `${load.name}: the copy to the second vault takes ${describe(load.copyBytes)}, and should end well within ${deadline}`;
    });
  if (mayExceed(dailyBytes / rate, DAY_SECONDS)) problems.push(`${ofDay}, so they may fall behind the schedule`);
  if (problems.length === 0) return [toOkFinding(`${ofDay}, which fits the schedule`)];

  const sufficient = findSufficientRate(loads);
  const value = sufficient % 1e6 === 0 ? `${sufficient / 1e6} MB/s` : `${sufficient / 1e3} kB/s`;
  const remedy = advise`Set ${setting('backgroundRateLimit', value)}, which suffices at today’s sizes.`;
  return problems.map((text) => toWarnFinding('BACKGROUND_RATE_LOW', text, remedy));
}
