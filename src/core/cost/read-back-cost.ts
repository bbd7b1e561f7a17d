import { READ_AGAIN_DAYS } from '../evidence/due.ts';
import { RANGE_BYTES } from '../storage/download-ranges.ts';
import { formatBytes } from '../text/format-bytes.ts';
import { DAY_SECONDS } from '../time/schedule.ts';
import type { ChainLoad } from './chain-cost.ts';
import { MONTH_SECONDS, sum } from './month.ts';
import type { CostLine, Prices } from './prices.ts';

/** The Lambda that reads back has one full CPU, and is assumed to read this fast. A pass is ten minutes of that. */
export const READ_BACK_LAMBDA = { memoryMiB: 1769, bytesPerSecond: 50e6, bytesPerPass: 30e9 } as const;

interface ReadBackLoad {
  readonly nodes: readonly (Omit<ChainLoad, 'run'> & { readonly setsKept: number })[];
  readonly chains?: readonly ChainLoad[];
  readonly s3: boolean;
  readonly secondVault?: 'same Region' | 'other Region' | undefined;
  readonly readBack?: { readonly bytesPerDay: number; readonly vaults: number };
}

/** The bytes that the read-back reads in a month, and what that costs in requests, and in transfer or in Lambda's time. */
export function estimateReadBackCosts(load: ReadBackLoad, prices: Prices): CostLine[] {
  const { nodes, chains = [], s3, secondVault, readBack } = load;
  if (readBack === undefined || readBack.bytesPerDay === 0) return [];
  const { bytesPerDay, vaults } = readBack;
  const getDailyBytes = (added: number, everySeconds: number, kept: number, againDays: number) =>
    // A backup that is larger than the budget is still read.
    Math.min(Math.max(bytesPerDay, added), vaults * ((added * DAY_SECONDS) / everySeconds + kept / againDays));
  const daily = [
    ...nodes.map(({ onAws, storedBytes, everySeconds, setsKept }) => ({
      onAws,
      bytes: getDailyBytes(storedBytes, everySeconds, storedBytes * setsKept, READ_AGAIN_DAYS.sets),
    })),
    ...chains.map(({ onAws, run, everySeconds, storedBytes }) => ({
      onAws,
      bytes: getDailyBytes(run.bytes, everySeconds, storedBytes, READ_AGAIN_DAYS.chain),
    })),
  ];
  const { memoryMiB, bytesPerSecond } = READ_BACK_LAMBDA;
  const inLambda =
    (1e9 / bytesPerSecond) * (memoryMiB / 1024) * prices.lambdaPerGibibyteSecond +
    (secondVault === 'other Region' ? prices.transferPerGigabyteToAnotherRegion / vaults : 0);
  const shareInS3 = (Number(s3) + Number(secondVault !== undefined)) / vaults;
  const outOfAws = shareInS3 * prices.transferPerGigabyteToInternet;
  const inRequests = shareInS3 * (1e9 / RANGE_BYTES / 1000) * prices.s3Per1000Reads;
  const dollars = sum(daily, ({ onAws, bytes }) => (bytes / 1e9) * (inRequests + (onAws ? inLambda : outOfAws)));
  const where = daily.every(({ onAws }) => onAws) ? '' : ', to a machine outside AWS';
  const how = `${formatBytes(Math.round(sum(daily, ({ bytes }) => bytes)))} a day${where}, with its requests (limit: ${formatBytes(bytesPerDay)} for each node)`;
  return dollars === 0 ? [] : [{ what: 'Read-back', how, dollars: (dollars * MONTH_SECONDS) / DAY_SECONDS }];
}
