import type { SeededRandom } from '../seeded-random.ts';
import type { Tables } from './row-facts.ts';

// A BFT orderer and its only sequencer, as the rows that Canton 3.5 writes, in the order in which it writes them.

const EPOCH = 10;
const UPGRADE_TIME = 1_000_000_000;
const TOPOLOGY_DELAY = 250_000;
const getTime = (block: number): number => UPGRADE_TIME + (block + 1) * 1_000_000;
const getEpoch = (block: number): number => Math.floor(block / EPOCH);
const isLastOfEpoch = (block: number): boolean => block % EPOCH === EPOCH - 1;
const listUpTo = (last: number): number[] => Array.from({ length: last + 1 }, (_, at) => at);

/** How far each writer has got, in blocks. */
export interface Progress {
  completed: number;
  output: number;
  epoch: number;
  height: number;
  watermark: number;
  /** The sequencer's own client, and the participant. */
  own: number;
  member: number;
}

export type Outcome = 'starts' | 'silent' | 'hangs';

export class OrdererModel {
  readonly now: Progress = { completed: 0, output: 0, epoch: 0, height: 0, watermark: 0, own: 0, member: 0 };
  private readonly changes: boolean[];
  private readonly random: SeededRandom;
  private readonly isSuccessor: boolean;

  /** `changeRate`: the share of blocks with a topology change. A new synchronizer has one in its first block. */
  constructor(random: SeededRandom, { isSuccessor, changeRate }: { isSuccessor: boolean; changeRate: number }) {
    this.random = random;
    this.isSuccessor = isSuccessor;
    this.changes = listUpTo(5000).map((block) => (block === 0 ? !isSuccessor : random.next() < changeRate));
  }

  /** Commits one transaction of any writer that can. */
  step(): void {
    const at = this.now;
    const isEpochFull = at.output === (at.epoch + 1) * EPOCH - 1;
    const hasTopology = !this.changesTopology(at.epoch, at.output) || at.own === at.output;
    const writers: [can: boolean, counter: keyof Progress][] = [
      [at.completed < (at.epoch + 1) * EPOCH - 1 && at.completed < at.watermark + 3, 'completed'],
      [at.output < at.completed, 'output'],
      [isEpochFull && hasTopology, 'epoch'],
      [at.height < at.output, 'height'],
      [at.watermark < at.height, 'watermark'],
      [at.own < at.watermark, 'own'],
      [at.member < at.watermark, 'member'],
    ];
    const ready = writers.filter(([can]) => can);
    const [, counter] = ready[this.random.below(ready.length)] ?? [];
    if (counter !== undefined) at[counter] += 1;
  }

  run(steps: number): void {
    for (let left = steps; left > 0; left -= 1) this.step();
  }

  private changesTopology(epoch: number, upToBlock: number): boolean {
    return this.changes.slice(epoch * EPOCH, Math.min((epoch + 1) * EPOCH, upToBlock + 1)).includes(true);
  }

  /** An epoch inherits this time, unless the one before it has changed the topology. */
  private getTopologyTime(epoch: number): number {
    const changed = listUpTo(epoch - 1).findLast((each) => this.changesTopology(each, Number.POSITIVE_INFINITY));
    if (changed !== undefined) return getTime((changed + 1) * EPOCH - 1);
    return this.isSuccessor ? UPGRADE_TIME + TOPOLOGY_DELAY : UPGRADE_TIME;
  }

  /** The sequencer receives topology changes, and a tick at the end of their epochs. */
  private listOwnEvents({ own }: Progress): number[] {
    const hasEvent = (block: number) =>
      this.changes[block] === true || (isLastOfEpoch(block) && this.changesTopology(getEpoch(block), block));
    return listUpTo(own).filter(hasEvent).map(getTime);
  }

  toOrdererTables(at: Progress): Tables {
    const toBlock = (block: number) => ({
      epoch_number: `${getEpoch(block)}`,
      block_number: `${block}`,
      bft_ts: `${getTime(block)}`,
    });
    return {
      ord_pbft_messages_completed: listUpTo(at.completed).map(toBlock),
      ord_metadata_output_blocks: listUpTo(at.output).map(toBlock),
      ord_metadata_output_epochs: listUpTo(at.epoch)
        .filter((epoch) => this.changesTopology(epoch, at.output))
        .map((epoch) => ({ epoch_number: `${epoch}` })),
      ord_epochs: [at.epoch].map((epoch) => ({
        epoch_number: `${epoch}`,
        start_block_number: `${epoch * EPOCH}`,
        epoch_length: `${EPOCH}`,
        topology_ts: `${this.getTopologyTime(epoch) + 1}`,
      })),
    };
  }

  toSequencerTables(at: Progress): Tables {
    return {
      seq_block_height: listUpTo(at.height).map((block) => ({
        height: `${block}`,
        latest_event_ts: `${getTime(block)}`,
      })),
      sequencer_watermarks: [{ watermark_ts: `${getTime(at.watermark)}` }],
      common_sequenced_events: this.listOwnEvents(at).map((ts) => ({ physical_synchronizer_idx: '1', ts: `${ts}` })),
      sequencer_synchronizer_configuration: [{ physical_synchronizer_id: `net::1220::35-${this.isSuccessor ? 1 : 0}` }],
    };
  }

  /** Follows the steps of Canton's start, and shares no code with the product's prediction. */
  restart(orderer: Progress, sequencer: Progress): Outcome {
    const known = Math.max(UPGRADE_TIME, ...this.listOwnEvents(sequencer));
    if (this.getTopologyTime(orderer.epoch) > known + TOPOLOGY_DELAY) return 'hangs';

    const resumed = getEpoch(Math.min(sequencer.watermark, orderer.output));
    if (resumed > 0 && resumed < orderer.epoch && this.getTopologyTime(resumed) > known) return 'hangs';

    for (let block = orderer.completed + 2; block <= sequencer.watermark; block += 1) {
      const needsTick = isLastOfEpoch(block) && this.changesTopology(getEpoch(block), orderer.output);
      if (needsTick) return 'hangs';
    }
    return orderer.completed < sequencer.watermark ? 'silent' : 'starts';
  }
}
