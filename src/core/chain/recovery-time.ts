import * as z from 'zod';
import { Instant } from '../names.ts';
import type { DrillRecord } from '../sets/drill.ts';
import { formatCount } from '../text/format-count.ts';
import { formatSeconds } from '../time/format-seconds.ts';
import { BlockNumber } from './chain.ts';
import { isStateEncrypted, type StoredState } from './stored-state.ts';

export const UNPACK_STEP = 'unpack stored state';
/** A passed test has this step only if it has left out unknown options, and so has stored no state. */
export const OPTIONS_STEP = 'choose the client’s options';
export const CHECK_HEAD_STEP = 'check the head';
export const getImportStepName = (first: number, last: number): string => `import blocks ${first} to ${last}`;

/** A test's record has the blocks only in that name. Undefined for any other step. */
function parseImportStepName(name: string): { first: number; last: number } | undefined {
  const [, first, last] = /^import blocks (\d+) to (\d+)$/.exec(name) ?? [];
  return last === undefined ? undefined : { first: Number(first), last: Number(last) };
}

/** How long it takes to bring an empty data directory to a chain's last block, on the machine of the last test. */
export const RecoveryTime = z.strictObject({
  /** Null if no test has measured it. */
  seconds: z.number().nullable(),
  measuredAt: Instant.optional(),
  /** The block of the stored state that a recovery starts from. */
  stateBlock: BlockNumber.optional(),
  needsKey: z.literal(true).optional(),
  blocksToImport: z.int().min(0),
});
export type RecoveryTime = z.infer<typeof RecoveryTime>;

export function sumImportSteps(steps: Readonly<DrillRecord['steps']>): { blocks: number; milliseconds: number } {
  const total = { blocks: 0, milliseconds: 0 };
  for (const { name, milliseconds } of steps) {
    const range = parseImportStepName(name);
    if (range === undefined) continue;
    total.blocks += range.last - range.first + 1;
    total.milliseconds += milliseconds;
  }
  return total;
}

/** Assumes that the blocks since the test take as long as the earlier ones did on average. */
export function estimateRecoveryTime(
  lastBlock: number,
  state: StoredState | undefined,
  passed: Pick<DrillRecord, 'steps' | 'rtoMilliseconds' | 'endedAt'> | undefined,
): RecoveryTime {
  const blocksToImport = lastBlock - (state?.head.number ?? 0);
  const toSeconds = (fixedMs: number, blockMs: number) => Math.ceil((fixedMs + blockMs * blocksToImport) / 1000);
  if (state !== undefined)
    return {
      seconds: toSeconds(state.startMilliseconds, state.importMilliseconds / (state.head.number + 1)),
      measuredAt: state.storedAt,
      stateBlock: state.head.number,
      ...(isStateEncrypted(state) && { needsKey: true }),
      blocksToImport,
    };
  // A test that began with stored state says nothing about a recovery without it.
  if (passed?.steps.some(({ name }) => parseImportStepName(name)?.first === 0) !== true)
    return { seconds: null, blocksToImport };
  const { blocks, milliseconds } = sumImportSteps(passed.steps);
  const seconds = toSeconds(passed.rtoMilliseconds - milliseconds, milliseconds / blocks);
  return { seconds, measuredAt: passed.endedAt, blocksToImport };
}

export function describeRecoveryTime({ seconds, stateBlock, needsKey, blocksToImport }: RecoveryTime): string {
  const blocks = formatCount(blocksToImport, 'block');
  if (seconds === null) return `unknown: no restore test has timed the import of its ${blocks}`;
  const work =
    stateBlock === undefined
      ? `${blocks} to import, without stored state`
      : `stored state of block ${stateBlock}${needsKey ? ' (needs --identity)' : ''}, then ${blocks}`;
  return `about ${formatSeconds(seconds)} by the last restore test: ${work}`;
}

/** Without a test, 100,000 blocks count as slow: they take minutes at best, and hours at worst. */
export const isRecoverySlow = ({ seconds, blocksToImport }: RecoveryTime): boolean =>
  seconds === null ? blocksToImport > 100_000 : seconds > 3600;
