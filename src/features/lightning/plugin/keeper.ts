import { bytesText } from '../../../core/bytes-text.ts';
import { LedgerholdError, messageOf } from '../../../core/errors.ts';
import type { NodeReport, Write } from '../ports.ts';
import { type Connection, type ConnectionPorts, isFinal, KeptConnection } from './kept-connection.ts';
import type { Spooling } from './spooling.ts';

export interface KeeperPorts extends Pick<ConnectionPorts, 'pause'> {
  /** Connects to the replica, and gives it the report before anything else. */
  readonly open: (report: NodeReport) => Promise<Connection>;
  /** Reads the id in the node's database. Called only while lightningd waits for an answer, so that it never meets the lock. */
  readonly readNodeId?: () => string | undefined;
  /** `open` greets with it. Absent: the node always waits. */
  readonly spooling?: Spooling;
  /** Writes a line to the log of lightningd. */
  say(level: 'info' | 'error', text: string): void;
}

const IF_LOST =
  'If the replica is lost for good: end lightningd with SIGTERM (`lightning-cli stop` hangs), start another replica, name it with `ledgerhold lightning setup`, and run `ledgerhold lightning snapshot`.';

const WAITS_FOR_FIRST =
  'After a start it always waits, because only the replica knows whether this database is the newest: the spool is used from the next change on.';

const SHORTEST_PAUSE_MS = 50;
const LONGEST_PAUSE_MS = 2000;
const REMIND_AFTER_MS = 60_000;

/** Keeps the changes of a node: on the replica, or in the spool while the replica is away and the operator wants that. */
export class Keeper {
  readonly #ports: KeeperPorts;
  readonly #target: KeptConnection;
  #hasBegun = false;
  #nodeId: string | undefined;
  /** Of the newest write that was answered. */
  #version: number | undefined;
  /** Why the replica does not take this node any more, or cannot be asked. */
  #refusal: unknown;
  #away: unknown;
  #reminded = Number.NEGATIVE_INFINITY;

  constructor(ports: KeeperPorts) {
    this.#ports = ports;
    this.#target = new KeptConnection({ pause: ports.pause, open: () => this.#open() });
  }

  /** Resolves when the write is on stable storage, however long that takes. Rejects if it never can be. */
  async keep(write: Write): Promise<void> {
    const { spooling } = this.#ports;
    if (!this.#hasBegun) {
      this.#hasBegun = true;
      this.#nodeId = this.#ports.readNodeId?.();
      // What goes wrong here is told when the replica answers.
      await spooling?.begin().catch(() => undefined);
    }
    // The replica gets what is in the spool first.
    const isSpooled =
      spooling?.spool !== undefined && this.#patience < Number.POSITIVE_INFINITY && this.#putAside(write) === undefined;
    if (!isSpooled) await this.#deliver(write);
    this.#version = write.version;
  }

  /** Tells the replica that lightningd stops at this version. Never rejects: the replica may be away. */
  async reportStop(version: number): Promise<void> {
    await this.#target.report({ version, isStopped: true }).catch(() => undefined);
  }

  async close(): Promise<void> {
    this.#ports.spooling?.close();
    await this.#target.close();
  }

  /** Who is refused by the replica must not go on without it. */
  get #patience(): number {
    const { spooling } = this.#ports;
    return spooling === undefined || this.#refusal !== undefined ? Number.POSITIVE_INFINITY : spooling.patience;
  }

  async #deliver(write: Write): Promise<void> {
    const { say, pause, spooling } = this.#ports;
    let waited = 0;
    let reminded: number | undefined;
    for (let delay = SHORTEST_PAUSE_MS; ; delay = Math.min(LONGEST_PAUSE_MS, delay * 2)) {
      const start = performance.now();
      try {
        await this.#target.append(write);
        if (reminded !== undefined) say('info', 'the replica answers again: this node goes on');
        return;
      } catch (error) {
        if (isFinal(error)) throw error;
        this.#away = error;
        waited += performance.now() - start;
        const why = waited < this.#patience ? error : this.#putAside(write);
        if (why === undefined) return;
        // A connection may just have been cut: the first failure is not worth a line.
        if (delay > SHORTEST_PAUSE_MS && (reminded === undefined || waited - reminded >= REMIND_AFTER_MS)) {
          say('error', `this node waits, and nothing is lost: ${said(why)}`);
          if (spooling?.waitsForFirst === true) say('error', WAITS_FOR_FIRST);
          const patience = this.#patience;
          const isSoon = waited < patience && patience < Number.POSITIVE_INFINITY;
          say('error', isSoon ? `It goes on alone after ${patience / 1000} s` : IF_LOST);
          reminded = waited;
        }
        await pause(delay);
        waited += delay;
      }
    }
  }

  /** Returns the reason if the spool cannot take it: then the node waits. */
  #putAside(write: Write): unknown {
    const { spooling, say } = this.#ports;
    if (spooling === undefined) return new TypeError('this node has no spool');
    try {
      spooling.add(write);
    } catch (error) {
      if (isFinal(error)) throw error;
      return error;
    }
    void this.#target.reach();
    const { spool } = spooling;
    if (spool === undefined || performance.now() - this.#reminded < REMIND_AFTER_MS) return undefined;
    this.#reminded = performance.now();
    const only = `Only ${spool.folder} has its newest changes (${bytesText(spool.size)})`;
    say(
      'error',
      `ALARM: this node goes on without its replica. ${only}: if that is lost, its channels can only be closed`,
    );
    say('error', `Once the replica is back, it gets them by itself: ${said(this.#away ?? 'it is being asked')}`);
    return undefined;
  }

  async #open() {
    const before = this.#ports.spooling?.spool;
    // What is in the spool, the replica is about to get.
    const version = before === undefined ? this.#version : undefined;
    try {
      const connection = await this.#ports.open({ nodeId: this.#nodeId, version });
      this.#refusal = undefined;
      if (before !== undefined) this.#ports.say('info', 'the replica has every change again: the spool is empty');
      this.#reminded = Number.NEGATIVE_INFINITY;
      return connection;
    } catch (error) {
      if (isFinal(error)) this.#refusal = error;
      this.#away = error;
      throw error;
    }
  }
}

/** An error as a line. */
export const said = (error: unknown): string =>
  error instanceof LedgerholdError ? `${error.message}. ${error.remedy}` : messageOf(error);
