import { READ_BACK_DAYS } from '../members/read-back.ts';
import {
  countDeliveryInvocations,
  countDeliveryReceipts,
  countDeliveryTransitions,
  countDeliveryVaultRequests,
  type DeliveryVolume,
  estimateDeliverySeconds,
  POLL_REQUESTS,
  type Requests,
} from './member-calls.ts';
import { formatRounded, GIGABYTE, sum } from './month.ts';
import type { Prices } from './prices.ts';

/** The inputs of a member's cost estimate. */
export interface MemberLoad {
  readonly member: string;
  /** Whether the member's bucket is in another Region than the vault. */
  readonly elsewhere: boolean;
  /** Whether Step Functions delivers. Otherwise a process of the operator does. */
  readonly onAws: boolean;
  /** Whether the member's bucket is encrypted with the member's own KMS key. */
  readonly ownKey: boolean;
  /** Whether we may read delivered files back. */
  readonly reads: boolean;
  /** The whole history until now. */
  readonly history: DeliveryVolume;
  /** What one run adds, and the number of runs in a month. */
  readonly run: DeliveryVolume;
  readonly runsAMonth: number;
}

/** US dollars: once for the history, and for each month of 30 days. */
interface Dollars {
  readonly backfill: number;
  readonly month: number;
}

/**
 * Who pays. S3 bills requests and storage to the owner of the bucket, and transfer to the owner of the bucket that is
 * read.
 */
export type Payer = 'network' | 'member';

export interface MemberCostLine extends Dollars {
  readonly payer: Payer;
  readonly what: string;
  /** How the amounts are calculated. */
  readonly how: string;
}

export interface MemberCost {
  readonly member: string;
  readonly lines: readonly MemberCostLine[];
  readonly sums: Readonly<Record<Payer, Dollars>>;
}

const POLLS_PER_MONTH = 720;
const MONTH_DAYS = 30;
const LAMBDA_GIBIBYTES = 1;

/** Estimates what deliveries to one member cost the network and the member, each at the prices of its Region. */
export function estimateMemberCost(load: MemberLoad, vaultPrices: Prices, memberPrices: Prices): MemberCost {
  const lines = [...estimateCostsPaidByNetwork(load, vaultPrices), ...estimateCostsPaidByMember(load, memberPrices)];
  const sumPayerCosts = (payer: Payer) => {
    const own = lines.filter((line) => line.payer === payer);
    return { backfill: sum(own, ({ backfill }) => backfill), month: sum(own, ({ month }) => month) };
  };
  return { member: load.member, lines, sums: { network: sumPayerCosts('network'), member: sumPayerCosts('member') } };
}

/** Evaluates a metric for the backfill of the history, and for all runs of a month. */
const computeTotals = (
  { history, run, runsAMonth }: MemberLoad,
  measureDelivery: (shipment: DeliveryVolume) => number,
): Dollars => ({
  backfill: measureDelivery(history),
  month: runsAMonth * measureDelivery(run),
});

const describeTotals = ({ backfill, month }: Dollars, unit: string): string =>
  `${formatRounded(backfill)} ${unit}, and ${formatRounded(month)} a month`;

/** Counts the monthly turns that only read delivered files back for verification: one per day. */
const countMonthlyReadBacks = ({ reads }: MemberLoad): number => (reads ? MONTH_DAYS : 0);

function estimateCostsPaidByNetwork(load: MemberLoad, prices: Prices): MemberCostLine[] {
  const { history, run, runsAMonth, onAws, elsewhere } = load;
  const requests = computeTotals(load, (shipment) =>
    computeS3RequestCost(countDeliveryVaultRequests(shipment), prices),
  );
  const pollCost = onAws ? POLLS_PER_MONTH * computeS3RequestCost(POLL_REQUESTS, prices) : 0;
  const signed = computeTotals(load, countDeliveryReceipts);
  const signatures = { ...signed, month: signed.month + countMonthlyReadBacks(load) };
  const perSignature = prices.kmsPer10000Signatures / 10_000;
  const each = `${formatRounded(runsAMonth)} runs a month that add ${formatRounded(run.objects)} each${onAws ? ', and an hourly poll' : ''}`;
  const sent = computeTotals(load, ({ bytes }) => bytes / GIGABYTE);
  const transfer = `to its Region: ${sent.backfill.toFixed(1)} GB, and ${sent.month.toFixed(1)} GB a month`;
  return [
    createNetworkCostLine('Requests to the vault', `${formatRounded(history.objects)} objects; ${each}`, {
      backfill: requests.backfill,
      month: requests.month + pollCost,
    }),
    ...(onAws ? estimateOrchestrationCosts(load, prices) : []),
    createNetworkCostLine('Signatures', describeTotals(signatures, 'receipts'), signatures, perSignature),
    ...(elsewhere
      ? [createNetworkCostLine('Transfer', transfer, sent, prices.transferPerGigabyteToAnotherRegion)]
      : []),
  ];
}

function estimateOrchestrationCosts(load: MemberLoad, prices: Prices): MemberCostLine[] {
  const readings = countMonthlyReadBacks(load);
  const reading = { manifests: 0, records: 0, files: 0, objects: 0, bytes: 0 };
  const computeTotalsIncludingReadBacks = (measureDelivery: (shipment: DeliveryVolume) => number): Dollars => {
    const { backfill, month } = computeTotals(load, measureDelivery);
    return { backfill, month: month + readings * measureDelivery(reading) };
  };
  const transitions = computeTotalsIncludingReadBacks(countDeliveryTransitions);
  const turns = computeTotalsIncludingReadBacks(countDeliveryInvocations);
  const seconds = computeTotalsIncludingReadBacks(estimateDeliverySeconds);
  const estimateLambdaCost = (kind: keyof Dollars): number =>
    (turns[kind] / 1e6) * prices.lambdaPerMillionCalls +
    seconds[kind] * LAMBDA_GIBIBYTES * prices.lambdaPerGibibyteSecond;
  const perTransition = prices.stepFunctionsPer1000Transitions / 1000;
  const lambda = { backfill: estimateLambdaCost('backfill'), month: estimateLambdaCost('month') };
  return [
    createNetworkCostLine('Step Functions', describeTotals(transitions, 'transitions'), transitions, perTransition),
    createNetworkCostLine('Lambda', describeTotals(turns, 'turns'), lambda),
  ];
}

function estimateCostsPaidByMember(load: MemberLoad, prices: Prices): MemberCostLine[] {
  const { history, run, runsAMonth, ownKey, reads, elsewhere } = load;
  const put = computeTotals(load, ({ objects }) => objects);
  const held = (history.bytes + run.bytes * runsAMonth) / GIGABYTE;

  // S3 copies a file in three requests: it begins an upload, copies, and ends the upload.
  const requests = computeTotals(load, ({ objects, files }) => objects + 2 * files);
  const perPut = prices.s3Per1000Writes / 1000;
  const sentBack = elsewhere ? (history.bytes / GIGABYTE) * prices.transferPerGigabyteToAnotherRegion : 0;
  const aWeek = (history.objects / 1000) * prices.s3Per1000Reads + sentBack;
  const how = `${formatRounded(history.objects)} objects a week${elsewhere ? ', sent to the vault’s Region' : ''}`;
  return [
    createMemberCostLine(
      'Objects put',
      `${formatRounded(put.backfill)}, and ${formatRounded(put.month)} a month`,
      requests,
      perPut,
    ),
    createMemberCostLine(
      'Storage',
      `${held.toFixed(1)} GB at the end of the month`,
      monthly(held),
      prices.s3PerGigabyteMonth,
    ),
    ...(ownKey
      ? [
          createMemberCostLine(
            'Key',
            'its own key, which costs up to triple once it has rotated; an S3 Bucket Key keeps the calls few',
            monthly(prices.kmsPerKeyMonth),
          ),
        ]
      : []),
    ...(reads ? [createMemberCostLine('Reading back', how, monthly((MONTH_DAYS / READ_BACK_DAYS) * aWeek))] : []),
  ];
}

const defineCostLine =
  (payer: Payer) =>
  (what: string, how: string, amounts: Dollars, price = 1): MemberCostLine => ({
    payer,
    what,
    how,
    backfill: amounts.backfill * price,
    month: amounts.month * price,
  });
const createNetworkCostLine = defineCostLine('network');
const createMemberCostLine = defineCostLine('member');
const monthly = (month: number): Dollars => ({ backfill: 0, month });

const computeS3RequestCost = (requestCounts: Requests, prices: Prices): number =>
  (requestCounts.reads / 1000) * prices.s3Per1000Reads + (requestCounts.writes / 1000) * prices.s3Per1000Writes;
