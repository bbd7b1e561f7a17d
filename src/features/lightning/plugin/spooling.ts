import { existsSync } from 'node:fs';
import type { Replica } from '../connect.ts';
import { TargetAway, WriteRefused } from '../errors.ts';
import { versionsBetween } from '../log/decide.ts';
import { type LogRecord, RECORD, statementsOf } from '../log/record.ts';
import type { Write } from '../ports.ts';
import type { Connection } from './kept-connection.ts';
import { Spool, type Spooled } from './spool.ts';

/** When a node goes on without its replica. */
export interface SpoolPolicy {
  /** Milliseconds for which it waits for the replica first. */
  readonly after: number;
  /** Bytes of changes that it keeps at most. Then it waits. */
  readonly most: number;
}

export interface SpoolPlace {
  /** `spoolFolder` */
  readonly folder: string;
  /** The pin of the replica. */
  readonly replica: string;
  /** Undefined: the node always waits. */
  readonly policy: SpoolPolicy | undefined;
}

/** What the plugin asks of a replica. */
export type GreetedReplica = Pick<
  Replica,
  'ended' | 'newest' | 'status' | 'report' | 'append' | 'allowSpool' | 'endSpool' | 'close'
>;

/**
 * Lets a node go on without its replica, if its operator wants that. Only a node whose database was compared may: after a start
 * only the replica knows whether a newer one exists.
 */
export class Spooling {
  /** Read again for each connection, so that it can be changed. */
  readonly #place: () => Promise<SpoolPlace>;
  #isCompared: boolean;
  #found: SpoolPlace | undefined;
  #spool: Spool | undefined;

  /** `isCompared`: a replica has taken changes of this lightningd already. */
  constructor(place: () => Promise<SpoolPlace>, isCompared: boolean) {
    this.#place = place;
    this.#isCompared = isCompared;
  }

  /** What only this machine has. */
  get spool(): (Pick<Spooled, 'changes' | 'size'> & { readonly folder: string }) | undefined {
    return this.#spool?.changes === 0 ? undefined : this.#spool;
  }

  /** How long the node waits for its replica, in milliseconds. */
  get patience(): number {
    const { policy, replica = '' } = this.#found ?? {};
    const isAllowed = this.#isCompared && this.#spool?.isKnownTo(replica) === true;
    return policy === undefined || !isAllowed ? Number.POSITIVE_INFINITY : policy.after;
  }

  /** Whether the node has to wait this time, though it may go on alone later. */
  get waitsForFirst(): boolean {
    return this.#found?.policy !== undefined && !this.#isCompared;
  }

  /** Finds what an earlier worker has left. */
  async begin(): Promise<void> {
    await this.#prepare();
  }

  /** Throws as `Spool.add` does. Only while `patience` has an end. */
  add(write: Write): void {
    const { policy } = this.#found ?? {};
    if (this.#spool === undefined || policy === undefined) throw new TypeError('this node has no spool');
    this.#spool.add(write, policy.most);
  }

  /** Sends the replica what the spool has, and agrees with it whether the node may go on alone from now on. */
  async greet(replica: GreetedReplica): Promise<Connection> {
    const { policy, replica: pin } = await this.#prepare();
    const spool = this.#spool;
    if (spool !== undefined) await bringHome(spool.drain(), replica);
    const { inVault, maySpool } = await replica.status();
    let isMarked = maySpool === true;
    if (policy === undefined) spool?.setKnownTo(undefined);
    else if (!isMarked) await replica.allowSpool();
    if (policy !== undefined) spool?.setKnownTo(pin);
    return {
      ended: replica.ended,
      newest: () => replica.newest(),
      report: (report) => replica.report(report),
      close: () => replica.close(),
      append: async (write) => {
        if (!this.#isCompared && inVault !== undefined && versionsBetween(write.version, inVault) > 0)
          throw olderThanVault(write.version, inVault);
        await replica.append(write);
        this.#isCompared = true;
        if (policy !== undefined || !isMarked) return;
        await replica.endSpool(write.version);
        isMarked = (await replica.status()).maySpool === true;
      },
    };
  }

  /** Nothing is kept from now on. */
  close(): void {
    this.#spool?.close();
    this.#spool = undefined;
    this.#found = undefined;
  }

  async #prepare(): Promise<SpoolPlace> {
    const place = await this.#place();
    if (this.#spool?.folder !== place.folder) {
      this.#spool?.close();
      this.#spool = undefined;
      if (place.policy !== undefined || existsSync(place.folder)) this.#spool = Spool.open(place.folder);
    }
    this.#found = place;
    return place;
  }
}

const olderThanVault = (version: number, inVault: number): WriteRefused =>
  new WriteRefused(
    `the node's database is older than the vault's: it sends version ${version}, and ${inVault} is stored. The replica was set back, too`,
    'Never start this node with this database. `ledgerhold lightning restore --vault URL` says what is left.',
  );

/** Sends the replica what it lacks, in order. To send a part of it again changes nothing. */
export async function bringHome(
  records: Iterable<LogRecord>,
  replica: Pick<Replica, 'status' | 'report' | 'append'>,
): Promise<void> {
  const { committed, failure } = await replica.status();
  await replica.report({ isDraining: true });
  for (const record of records) {
    if (committed === undefined)
      throw new TargetAway(failure ?? 'the replica is older than this plugin', 'Look at its log, and update it.');
    // PRAGMAs hold for what follows them.
    const isKnown = versionsBetween(committed, record.version) < (record.kind === RECORD.write ? 1 : 0);
    if (!isKnown) await replica.append({ version: record.version, statements: statementsOf(record) });
  }
  await replica.report({ isDraining: false });
}
