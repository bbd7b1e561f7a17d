import {
  type ChainPoint,
  type HeaderFindings,
  type HeaderRule,
  type RuleSwitch,
  SETTLED_BLOCKS,
} from '#core/chain/genesis-check.ts';
import {
  type BlockLayout,
  createEmptyBlockLayout,
  FIELD,
  getFieldBytes,
  getFieldPayloadStart,
  parseBlockOffsetsIntoLayout,
} from '../blocks/layout.ts';
import { createBlockSplitter } from '../blocks/splitter.ts';
import { readTimestamp } from '../blocks/timestamp.ts';
import type { OnHeader } from '../blocks/verify-blocks.ts';
import { readListedValidators } from '../seals/read-seals.ts';
import { findStage, getPeriod, type RuleSchedule, type Stage } from './schedule.ts';

/** Compares consecutive headers with the rules of a genesis. */
export interface HeaderObserver {
  readonly onHeader: OnHeader;
  getFindings(): HeaderFindings;
}

const NO_FINDINGS: HeaderFindings = { breaches: {}, switches: { reward: [], contract: [] } };

const EMPTY_TRIE_ROOT = Buffer.from('56e81f171bcc55a6ff8345e692c0f86e5b48e01b996cadc001622fb5e363b421', 'hex');
const ROOT_BYTES = 32;
const LONDON_FIELDS = 16;
/** From Cancun on, system calls may change the state in an empty block. */
const SHANGHAI_FIELDS = 17;
/** More switches than any genesis has transitions. No correction is attempted for so many. */
export const MAX_SWITCHES = 64;

/** `earlier` has the findings up to the block before the first. */
export function createHeaderObserver(schedule: RuleSchedule, earlier = NO_FINDINGS): HeaderObserver {
  const { cursor, ...findings } = structuredClone(earlier);
  const { timeFork = Infinity, londonBlock = Infinity } = schedule;
  const namesContract = schedule.stages.some(({ usesContract }) => usesContract === true);

  let parent: ChainPoint | undefined = cursor && { block: cursor.block, time: cursor.time };
  let pause = cursor?.pause;
  let isParentBusy = false;
  const parentRoot = Buffer.alloc(ROOT_BYTES, cursor?.stateRoot ?? '00', 'hex');

  function noteBreach(rule: HeaderRule, point: ChainPoint): void {
    findings.breaches[rule] = { first: point, ...findings.breaches[rule], last: point };
  }

  function noteSwitch(rule: 'reward' | 'contract', next: RuleSwitch): void {
    const switches = findings.switches[rule];
    if (switches.at(-1)?.on !== next.on && switches.length < MAX_SWITCHES) switches.push(next);
  }

  function checkPeriod(stage: Stage, point: ChainPoint, gap: number, isEmpty: boolean): void {
    const period = getPeriod(stage);
    const breach = findings.breaches.period;

    if (period > 0 && gap < period) {
      const { first = point, seconds = { first: gap, fewest: gap } } = breach ?? {};
      const soFar = breach === undefined ? SETTLED_BLOCKS : (breach.busyBlocksSince ?? 0);
      const fewest = Math.min(seconds.fewest, gap);
      findings.breaches.period = {
        first,
        last: point,
        seconds: { ...seconds, fewest },
        busyBlocksSince: isEmpty ? soFar : 0,
      };
      return;
    }

    // Nodes may pause longer before an empty block. A transaction that ends such a pause says nothing about the period.
    const showsPeriod = !isEmpty && (isParentBusy || gap < 2 * period);
    if (breach !== undefined && showsPeriod)
      breach.busyBlocksSince = Math.min(SETTLED_BLOCKS, (breach.busyBlocksSince ?? 0) + 1);
  }

  /** Only an empty block shows a reward: nothing else can have changed its state root. */
  function checkReward(stage: Stage, point: ChainPoint, before: ChainPoint, isPaid: boolean | undefined): void {
    const isExact = pause === undefined;
    const seconds = point.time - before.time;
    // A reward that changes without a fork begins with a restart of the validators, which shows as a pause.
    if (pause === undefined || seconds > pause.seconds) pause = { after: before, seconds };
    if (isPaid === undefined) return;

    noteSwitch('reward', { on: isPaid, after: pause.after, isExact });
    pause = undefined;
    if (isPaid !== stage.paysReward) noteBreach('reward', point);
  }

  function checkHeader(bytes: Uint8Array, layout: BlockLayout, point: ChainPoint, before: ChainPoint): void {
    if (point.time >= timeFork) findings.firstTimedBlock ??= point.block;
    if (point.block >= londonBlock && layout.fieldCount < LONDON_FIELDS) noteBreach('baseFee', point);

    const stage = findStage(schedule, point);
    const isProofOfStake = getFieldBytes(bytes, layout, FIELD.difficulty).length === 0;
    if (stage === undefined || isProofOfStake) return;

    const isEmpty = hasRoot(bytes, layout, FIELD.transactionsRoot, EMPTY_TRIE_ROOT);
    checkPeriod(stage, point, point.time - before.time, isEmpty);
    isParentBusy = !isEmpty;

    if (isEmpty && !stage.allowsEmptyBlocks) noteBreach('emptyBlocks', point);

    if (stage.paysReward !== undefined && layout.fieldCount <= SHANGHAI_FIELDS)
      checkReward(stage, point, before, isEmpty ? !hasRoot(bytes, layout, FIELD.stateRoot, parentRoot) : undefined);

    if (namesContract && stage.usesContract !== undefined) {
      const listsNobody = readListedValidators(bytes, layout, false).length === 0;
      noteSwitch('contract', { on: listsNobody, after: before, isExact: true });
      if (listsNobody !== stage.usesContract) noteBreach('contract', point);
    }
  }

  return {
    onHeader(bytes, layout) {
      const point = { block: layout.number, time: readTimestamp(bytes, layout) };
      if (parent?.block === point.block - 1) checkHeader(bytes, layout, point, parent);

      parent = point;
      parentRoot.set(getFieldBytes(bytes, layout, FIELD.stateRoot));
    },
    getFindings: () => ({
      ...structuredClone(findings),
      ...(parent && { cursor: { ...parent, stateRoot: parentRoot.toString('hex'), ...(pause && { pause }) } }),
    }),
  };
}

/** Reads only the headers, and verifies nothing. Rejects with `ChainFileDamaged` or `RlpInvalid`. */
export async function observeBlocks(source: AsyncIterable<Uint8Array>, { onHeader }: HeaderObserver): Promise<void> {
  const layout = createEmptyBlockLayout();
  const splitter = createBlockSplitter((bytes, at, end) => {
    parseBlockOffsetsIntoLayout(bytes, at, end, layout);
    onHeader(bytes, layout);
  });

  for await (const bytes of source) splitter.push(bytes);
  splitter.end();
}

function hasRoot(bytes: Uint8Array, layout: BlockLayout, field: number, root: Buffer): boolean {
  const start = getFieldPayloadStart(bytes, layout, field);
  return root.compare(bytes, start, start + ROOT_BYTES) === 0;
}
