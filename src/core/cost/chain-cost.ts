import type { AllowedMachine } from '../allowed-asl.ts';
import { TICK_SECONDS } from '../chain/settings.ts';
import type { CostLine } from './cost.ts';
import { count, MONTH_SECONDS, runsAMonth, sum } from './month.ts';
import type { Prices } from './prices.ts';
import { statesEntered } from './run-calls.ts';

/** What decides the cost of a chain. */
export interface ChainLoad {
  /** Whether Step Functions runs its exports. Otherwise only its vault costs. */
  readonly onAws: boolean;
  readonly everySeconds: number;
  /** What a run adds. Sizes in bytes. */
  readonly run: { readonly files: number; readonly bytes: number };
  /** What the vault has of it now. */
  readonly storedBytes: number;
}

/** Assumptions. `plan` prints them. */
export const ASSUMED_OF_CHAINS = {
  /** Duration of the export of one file, at 1769 MiB. */
  fileSeconds: 30,
  /** Duration of any other call, at 512 MiB. */
  callSeconds: 1,
  /** Of a chain without a history, compressed. */
  bytesPerSecond: 1000,
} as const;

/** The name of the line with Step Functions and Lambda. */
export const CHAIN_RUNS = 'Runs over chains';

const [CALL_GIBIBYTES, EXPORT_GIBIBYTES] = [0.5, 1769 / 1024];
const GIGABYTE = 1e9;

/** Each state that a start enters. Most starts find that nothing is due, and end at once. */
export const statesOfChainRun = (definition: AllowedMachine, isDue: boolean, files: number) => [
  ...statesEntered(definition, { items: () => files, holds: () => isDue }),
];

/** A month of 30 days. `definition`: of a chain's workflow. */
export function chainLines(
  definition: AllowedMachine,
  chains: readonly ChainLoad[],
  { s3, secondRegion }: { readonly s3: boolean; readonly secondRegion: boolean },
  prices: Prices,
): CostLine[] {
  const onAws = chains.filter((chain) => chain.onAws);
  return [
    ...(onAws.length === 0 ? [] : [running(definition, onAws, prices)]),
    ...(s3 && chains.length > 0 ? [storing(chains, secondRegion, prices)] : []),
  ];
}

function running(definition: AllowedMachine, chains: readonly ChainLoad[], prices: Prices): CostLine {
  const turns = chains.flatMap((chain) => {
    const { files } = chain.run;
    const runs = runsAMonth(chain);
    const idle = MONTH_SECONDS / TICK_SECONDS - runs;
    return [
      { times: runs, files, entered: statesOfChainRun(definition, true, files) },
      { times: idle, files: 0, entered: statesOfChainRun(definition, false, 0) },
    ];
  });
  const transitions = sum(turns, ({ times, entered }) => times * entered.length);
  const calls = sum(turns, ({ times, entered }) => times * entered.filter(({ Type }) => Type === 'Task').length);
  const exported = sum(turns, ({ times, files }) => times * files);
  const { fileSeconds, callSeconds } = ASSUMED_OF_CHAINS;
  const gibibyteSeconds = exported * fileSeconds * EXPORT_GIBIBYTES + (calls - exported) * callSeconds * CALL_GIBIBYTES;
  return {
    what: CHAIN_RUNS,
    how: `${count(transitions)} transitions and ${count(calls)} calls of ${count(sum(chains, runsAMonth))} runs, and of a look every hour`,
    dollars:
      (transitions / 1000) * prices.stepFunctionsPer1000Transitions +
      (calls / 1e6) * prices.lambdaPerMillionCalls +
      gibibyteSeconds * prices.lambdaPerGibibyteSecond,
  };
}

/** Nothing of a chain expires, so the month ends with more than it began with. */
function storing(chains: readonly ChainLoad[], secondRegion: boolean, prices: Prices): CostLine {
  const added = sum(chains, (chain) => runsAMonth(chain) * chain.run.bytes) / GIGABYTE;
  const stored = sum(chains, ({ storedBytes }) => storedBytes) / GIGABYTE + added;
  const again = secondRegion ? ', and again in the second vault' : '';
  return {
    what: 'Chains in S3',
    how: `${stored.toFixed(1)} GB after a month that adds ${added.toFixed(1)}${again}`,
    dollars:
      stored * prices.s3PerGigabyteMonth * (secondRegion ? 2 : 1) +
      (secondRegion ? added * prices.transferPerGigabyteToAnotherRegion : 0),
  };
}
