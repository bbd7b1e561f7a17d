import * as z from 'zod';

const dollars = z.number().min(0);

/** US dollars, without tax, free tiers or discounts. */
export const Prices = z.strictObject({
  stepFunctionsPer1000Transitions: dollars,
  lambdaPerMillionCalls: dollars,
  lambdaPerGibibyteSecond: dollars.describe('arm64'),
  s3PerGigabyteMonth: dollars.describe('Standard, the first 50 TB'),
  s3Per1000Writes: dollars.describe('PUT and LIST'),
  s3Per1000Reads: dollars.describe('GET and HEAD'),
  kmsPerKeyMonth: dollars,
  kmsPer10000Calls: dollars,
  kmsPer10000Signatures: dollars.describe('ECC'),
  secretPerMonth: dollars,
  secretsPer10000Calls: dollars,
  rdsSnapshotPerGibibyteMonth: dollars.describe('PostgreSQL, beyond what the instance has free'),
  auroraBackupPerGibibyteMonth: dollars.describe('beyond what the cluster has free'),
  rdsInstancePerHour: dollars.describe('db.r6g.large, PostgreSQL, in one zone'),
  rdsStoragePerGibibyteMonth: dollars.describe('gp3'),
  fargatePerCpuHour: dollars.describe('Linux on x86'),
  fargatePerGibibyteHour: dollars,
  fargateDiskPerGibibyteHour: dollars.describe('beyond 20 GiB'),
  alarmPerMonth: dollars,
  /** Unused. Price files may have it. */
  compositeAlarmPerMonth: dollars,
  metricPerMonth: dollars,
  dashboardPerMonth: dollars,
  logsPerGigabyte: dollars,
  transferPerGigabyteToAnotherRegion: dollars,
  transferPerGigabyteToInternet: dollars.describe('the first 10 TB'),
});
export type Prices = z.infer<typeof Prices>;

/** The source and date of the prices, printed with every sum. */
export const PRICE_SOURCE =
  'the public price pages of AWS as they were known in 2026-11; not fetched, so check before a budget';

const usEast1: Prices = {
  stepFunctionsPer1000Transitions: 0.025,
  lambdaPerMillionCalls: 0.2,
  lambdaPerGibibyteSecond: 0.000_013_333_4,
  s3PerGigabyteMonth: 0.023,
  s3Per1000Writes: 0.005,
  s3Per1000Reads: 0.0004,
  kmsPerKeyMonth: 1,
  kmsPer10000Calls: 0.03,
  kmsPer10000Signatures: 0.15,
  secretPerMonth: 0.4,
  secretsPer10000Calls: 0.05,
  rdsSnapshotPerGibibyteMonth: 0.095,
  auroraBackupPerGibibyteMonth: 0.021,
  rdsInstancePerHour: 0.225,
  rdsStoragePerGibibyteMonth: 0.115,
  fargatePerCpuHour: 0.040_48,
  fargatePerGibibyteHour: 0.004_445,
  fargateDiskPerGibibyteHour: 0.000_111,
  alarmPerMonth: 0.1,
  compositeAlarmPerMonth: 0.5,
  metricPerMonth: 0.3,
  dashboardPerMonth: 3,
  logsPerGigabyte: 0.5,
  transferPerGigabyteToAnotherRegion: 0.02,
  transferPerGigabyteToInternet: 0.09,
};

/** Prices by AWS Region. */
export const PRICES: Readonly<Record<string, Prices>> = {
  'us-east-1': usEast1,
  'eu-central-1': {
    ...usEast1,
    s3PerGigabyteMonth: 0.0245,
    s3Per1000Writes: 0.0054,
    s3Per1000Reads: 0.000_43,
    rdsSnapshotPerGibibyteMonth: 0.103,
    rdsInstancePerHour: 0.27,
    rdsStoragePerGibibyteMonth: 0.137,
    fargatePerCpuHour: 0.046_56,
    fargatePerGibibyteHour: 0.005_11,
    fargateDiskPerGibibyteHour: 0.000_132,
    logsPerGigabyte: 0.63,
  },
};

/** Used for Regions that are not in the table. */
export const FALLBACK_REGION = 'eu-central-1';

/** The prices of a Region and their source. `overrides` replace single prices. */
export function getRegionPrices(region: string, overrides: Partial<Prices> = {}) {
  const known = PRICES[region];
  const used = known === undefined ? FALLBACK_REGION : region;
  const named = Object.keys(overrides).length === 0 ? '' : `, but ${Object.keys(overrides).join(', ')} as given`;
  return {
    prices: { ...(known ?? PRICES[FALLBACK_REGION] ?? usEast1), ...overrides },
    region: used,
    source: `${used}: ${PRICE_SOURCE}${named}`,
  };
}

export interface CostLine {
  readonly what: string;
  /** How the amount is calculated. */
  readonly how: string;
  readonly dollars: number;
}
