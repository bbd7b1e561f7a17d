import type { RestorePlan } from '#core/restore/plan.ts';
import { canton } from '#protocols/canton/canton.ts';
import { type Address, getBackupTime } from './canton-world.ts';
import { DatabasesWorld, type Tables } from './databases-world.ts';

const NAMESPACE = `1220${'a'.repeat(64)}`;
const SYNCHRONIZER = `net::${NAMESPACE}::36-0`;
const QUORUM = 3;

/** The newest block in each backup. */
const BACKED_UP = { s1: 6, s2: 5, s3: 7, s4: 8 };
const NEWEST_BLOCK = 12;

type Name = keyof typeof BACKED_UP;
const NAMES = Object.keys(BACKED_UP) as Name[];
const NEWEST: readonly Name[] = ['s4', 's3', 's1'];

interface Sequencer {
  height: number;
  /** The newest block of its orderer. */
  decided: number;
  /** Its blocks have other times than the others'. */
  isForked: boolean;
  /** It has the batch that the newest blocks name. */
  hasBatch: boolean;
}

const toBackedUp = (name: Name): Sequencer => ({
  height: BACKED_UP[name],
  decided: BACKED_UP[name],
  isForked: false,
  hasBatch: name === 's4',
});

/** Four BFT sequencers, each a node, and all lost. Three that run and have the batch order blocks. */
export class SequencersWorld extends DatabasesWorld {
  protected readonly protocol = canton;
  protected readonly nodes = NAMES.map((name) => ({ name, roles: ['sequencer'] }));
  readonly lost: readonly string[] = NAMES;
  readonly data = { s1: toBackedUp('s1'), s2: toBackedUp('s2'), s3: toBackedUp('s3'), s4: toBackedUp('s4') };
  /** The time of each block. */
  readonly #times = Array.from({ length: NEWEST_BLOCK + 1 }, (_, block) => getBackupTime(0) + block);
  #isOrdering = false;

  protected restoreNode(node: string): void {
    this.data[node as Name] = toBackedUp(node as Name);
  }

  protected listOrdering(): Sequencer[] {
    return NAMES.filter((name) => this.up.has(name) && this.data[name].hasBatch).map((name) => this.data[name]);
  }

  protected advance(): void {
    const ordering = this.listOrdering();
    if (ordering.length < QUORUM) return;

    this.#isOrdering = true;
    const height = this.#times.push(++this.now) - 1;
    for (const each of ordering) Object.assign(each, { height, decided: height });
  }

  /** The run leaves these steps to a person if it cannot read a sequencer. */
  override doByHand(step: string): void {
    if (step === 'batches') for (const name of NAMES) this.data[name].hasBatch = true;

    // Whoever confirms that a node does not run yet stops the one that they have started.
    for (const name of NAMES) if (step === `once-start-${name}`) this.up.delete(name);

    const starting = step === 'start-newest-sequencers' ? NEWEST : NAMES.filter((name) => step === `start-${name}`);
    for (const name of starting) if (!this.up.has(name)) this.startNode(name);
    super.doByHand(step);
  }

  /** With the oldest, a quorum could order blocks without the newest. */
  protected explainUnsafeStart(node: string): string | undefined {
    return node === 's2' && !this.#isOrdering ? 'the newest have not delivered a block' : undefined;
  }

  override explainNotRecovered(): string | undefined {
    const idle = NAMES.find((name) => !this.up.has(name) || this.data[name].height <= NEWEST_BLOCK);
    return idle && `${idle} gets no new block`;
  }

  #formatTime = (block: number, { isForked }: Sequencer): string => `${this.#times[block]}00${isForked ? 1 : 0}`;

  protected readTables(node: string): Tables {
    const own = this.data[node as Name];
    const time = this.#formatTime(own.height, own);
    return {
      common_node_id: [{ identifier: node, namespace: NAMESPACE }],
      common_static_strings: [{ id: '1', string: SYNCHRONIZER }],
      common_sequenced_events: [],
      sequencer_synchronizer_configuration: [{ physical_synchronizer_id: SYNCHRONIZER }],
      sequencer_members: NAMES.map((name) => ({ member: `SEQ::${name}::${NAMESPACE}`, enabled: 't' })),
      sequencer_watermarks: [{ watermark_ts: time, sequencer_online: 't' }],
      seq_block_height: [{ height: String(own.height), latest_event_ts: time }],
      ord_epochs: [{ epoch_number: '0', start_block_number: '0', epoch_length: '1000', topology_ts: '1' }],
      ord_metadata_output_epochs: [],
      ord_metadata_output_blocks: [{ block_number: String(own.decided), bft_ts: this.#formatTime(own.decided, own) }],
      ord_pbft_messages_completed: [{ block_number: String(own.decided) }],
    };
  }

  /** Each statement is an outside call. */
  override openSession(address: Address): object {
    this.connect(address);
    const own = this.data[address.database.split('_')[0] as Name];
    const queryRows = async (sql: string): Promise<string[][]> => {
      this.connect(address);
      return this.#answer(sql, own);
    };
    return { queryRows, run: queryRows };
  }

  #answer(sql: string, own: Sequencer): string[][] {
    const table = /relname = '(\w+)'/.exec(sql)?.[1];
    if (table !== undefined) return [[table]];
    if (sql.includes('has_table_privilege')) return [['1']];
    if (sql.includes('relpartbound')) return [];

    if (sql.startsWith('INSERT INTO ord_availability_batch')) own.hasBatch = true;
    const isLaterPage = sql.includes('(epoch_number, id) >');
    if (sql.includes('ord_availability_batch')) return own.hasBatch && !isLaterPage ? [['0', 'late', '00']] : [];

    const [, first, last] = /BETWEEN (-?\d+) AND (\d+)/.exec(sql) ?? [];
    if (first === undefined) throw new Error(`the world cannot answer ${sql}`);
    const blocks = [...this.#times.keys()].filter(
      (at) => at >= Number(first) && at <= Math.min(Number(last), own.decided),
    );
    return blocks.map((block) => [String(block), this.#formatTime(block, own)]);
  }
}

/** Only s1 and s2 are lost. The others have every later block, and stand still until they are restarted. */
export class SurvivorsWorld extends SequencersWorld {
  override readonly lost = ['s1', 's2'];
  readonly #stalled = new Set(['s3', 's4']);

  protected override async configure(): Promise<void> {
    await super.configure();
    for (const name of ['s3', 's4'] as const) {
      Object.assign(this.data[name], { height: NEWEST_BLOCK, decided: NEWEST_BLOCK, hasBatch: true });
      this.up.add(name);
    }
  }

  protected override planNode(node: string): RestorePlan {
    const plan = super.planNode(node);
    return { ...plan, components: plan.components.map((part) => ({ ...part, peerHelp: 'seen' })) };
  }

  protected override startNode(node: string): void {
    this.#stalled.delete(node);
    super.startNode(node);
  }

  protected override listOrdering(): Sequencer[] {
    return this.#stalled.size === 0 ? super.listOrdering() : [];
  }

  protected override explainUnsafeStart(): undefined {}
}
