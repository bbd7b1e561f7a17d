import type { AllowedMachine } from '../aws/allowed-asl.ts';
import { TICK_SECONDS } from '../chain/settings.ts';
import { countMonthlyRuns, formatRounded, GIGABYTE, MONTH_SECONDS, sum } from './month.ts';
import type { CostLine, Prices } from './prices.ts';
import { simulateEnteredStates } from './run-calls.ts';

/** The inputs of a chain's cost estimate. */
export interface ChainLoad {
  /** Whether Step Functions runs the exports. If not, only vault storage is billed. */
  readonly onAws: boolean;
  readonly everySeconds: number;
  /** What a run adds. Sizes in bytes. */
  readonly run: { readonly files: number; readonly bytes: number };
  /** The chain's current size in the vault. */
  readonly storedBytes: number;
}

/** Assumptions of the chain cost estimate. `plan` prints them. */
export const CHAIN_ASSUMPTIONS = {
  /** Duration of the export of one file, at 1769 MiB. */
  fileSeconds: 30,
  /** Duration of any other call, at 512 MiB. */
  callSeconds: 1,
  /** Compressed growth rate, assumed for a chain that has no backups yet. */
  bytesPerSecond: 1000,
} as const;

/** Label of the cost line for Step Functions and Lambda. */
export const CHAIN_RUNS = 'Runs over chains';

const CALL_GIBIBYTES = 0.5;
const EXPORT_GIBIBYTES = 1769 / 1024;

/** Lists the states that one execution enters. Most executions find that no slot is due, and end immediately. */
export const listChainRunStates = (definition: AllowedMachine, isSlotDue: boolean, fileCount: number) => [
  ...simulateEnteredStates(definition, { countItems: () => fileCount, matchesRule: () => isSlotDue }),
];

interface ChainStorage {
  readonly s3: boolean;
  readonly secondVault?: 'same Region' | 'other Region' | undefined;
  readonly days: number;
}

/** Estimates the cost of all chains for a 30-day month. `definition` is the chain workflow. */
export function estimateChainCosts(
  definition: AllowedMachine,
  chains: readonly ChainLoad[],
  load: ChainStorage,
  prices: Prices,
): CostLine[] {
  const onAws = chains.filter((chain) => chain.onAws);
  return [
    ...(onAws.length === 0 ? [] : [estimateMonthlyWorkflowCost(definition, onAws, prices)]),
    ...(load.s3 && chains.length > 0 ? [estimateStorageCost(chains, load, prices)] : []),
  ];
}

function estimateMonthlyWorkflowCost(
  definition: AllowedMachine,
  chains: readonly ChainLoad[],
  prices: Prices,
): CostLine {
  const executions = chains.flatMap((chain) => {
    const { files } = chain.run;
    const runs = countMonthlyRuns(chain);
    const idle = MONTH_SECONDS / TICK_SECONDS - runs;
    return [
      { times: runs, files, entered: listChainRunStates(definition, true, files) },
      { times: idle, files: 0, entered: listChainRunStates(definition, false, 0) },
    ];
  });
  const transitions = sum(executions, ({ times, entered }) => times * entered.length);
  const calls = sum(executions, ({ times, entered }) => times * entered.filter(({ Type }) => Type === 'Task').length);
  const exported = sum(executions, ({ times, files }) => times * files);
  const { fileSeconds, callSeconds } = CHAIN_ASSUMPTIONS;
  const gibibyteSeconds = exported * fileSeconds * EXPORT_GIBIBYTES + (calls - exported) * callSeconds * CALL_GIBIBYTES;
  return {
    what: CHAIN_RUNS,
    how: `${formatRounded(transitions)} transitions and ${formatRounded(calls)} calls of ${formatRounded(sum(chains, countMonthlyRuns))} runs, and of an hourly poll`,
    dollars:
      (transitions / 1000) * prices.stepFunctionsPer1000Transitions +
      (calls / 1e6) * prices.lambdaPerMillionCalls +
      gibibyteSeconds * prices.lambdaPerGibibyteSecond,
  };
}

/** Chain files never expire, so the estimate uses the size at the end of the month. */
function estimateStorageCost(
  chains: readonly ChainLoad[],
  { secondVault, days }: ChainStorage,
  prices: Prices,
): CostLine {
  const added = sum(chains, (chain) => countMonthlyRuns(chain) * chain.run.bytes) / GIGABYTE;
  const stored = sum(chains, ({ storedBytes }) => storedBytes) / GIGABYTE + (added * days * 86_400) / MONTH_SECONDS;
  const again = secondVault !== undefined ? ', and again in the second vault' : '';
  return {
    what: 'Chains in S3',
    how: `${stored.toFixed(1)} GB after a month that adds ${added.toFixed(1)}${again}`,
    dollars:
      stored * prices.s3PerGigabyteMonth * (secondVault !== undefined ? 2 : 1) +
      (secondVault === 'other Region' ? added * prices.transferPerGigabyteToAnotherRegion : 0),
  };
}
