import { getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import type { AnyWrite, NodeReport } from '../ports.ts';
import {
  type ConnectionPorts,
  isPermanentError,
  PersistentConnection,
  type ReplicaConnection,
} from './persistent-connection.ts';
import type { Spooling } from './spooling.ts';

export interface WriteForwarderPorts extends Pick<ConnectionPorts, 'pause'> {
  /** Connects to the replica, and sends the report before anything else. */
  readonly open: (report: NodeReport) => Promise<ReplicaConnection>;
  /** Reads the node id from the database. Called only while lightningd waits for a response, to avoid its lock. */
  readonly readNodeId?: () => string | undefined;
  /** Buffers writes locally while the replica is unreachable; shared with `open`. If absent, the node waits instead. */
  readonly spooling?: Spooling;
  /** Writes a line to the log of lightningd. */
  log(level: 'info' | 'error', text: string): void;
}

const LOST_REPLICA_HINT =
  'If the replica is lost for good: stop lightningd with SIGTERM (`lightning-cli stop` hangs), start another replica, name it with `ledgerhold lightning setup`, and run `ledgerhold lightning snapshot`.';

const FIRST_WRITE_HINT =
  'After a start it always waits, because only the replica knows whether this database is the newest: the spool is used from the next change on.';

const MIN_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 2000;
const REMIND_AFTER_MS = 60_000;

/** Stores a node's writes on the replica, or in the spool if that is enabled and the replica is unreachable. */
export class WriteForwarder {
  readonly #ports: WriteForwarderPorts;
  readonly #target: PersistentConnection;
  #hasBegun = false;
  #nodeId: string | undefined;
  /** The version of the newest acknowledged write. */
  #version: number | undefined;
  /** The permanent error from the last attempt to connect, such as the replica rejecting this node. */
  #refusal: unknown;
  #lastError: unknown;
  #reminded = Number.NEGATIVE_INFINITY;

  constructor(ports: WriteForwarderPorts) {
    this.#ports = ports;
    this.#target = new PersistentConnection({ pause: ports.pause, open: () => this.#connectToReplica() });
  }

  /** Resolves when the write is on stable storage, however long that takes. Rejects if it never can be. */
  async storeOnReplicaOrSpool(write: AnyWrite): Promise<void> {
    const { spooling } = this.#ports;
    if (!this.#hasBegun) {
      this.#hasBegun = true;
      this.#nodeId = this.#ports.readNodeId?.();
      // An error here is reported later, during the handshake with the replica.
      await spooling?.loadConfigAndOpenSpool().catch(() => undefined);
    }
    // While the spool has entries, new writes join them, so that the replica gets all writes in order.
    const isSpooling = spooling?.spool !== undefined && this.#spoolAfterMs < Number.POSITIVE_INFINITY;
    if (!isSpooling || this.#trySpoolWrite(write) !== undefined)
      await this.#retryReplicaUntilStoredOrSpooled(write, isSpooling);
    this.#version = write.version;
  }

  /** Tells the replica that lightningd stops at this version. Never rejects, as the replica may be unreachable. */
  async reportStop(version: number): Promise<void> {
    await this.#target.report({ version, isStopped: true }).catch(() => undefined);
  }

  async close(): Promise<void> {
    this.#ports.spooling?.close();
    await this.#target.close();
  }

  /** How long to wait for the replica before buffering writes locally. Infinite if the replica rejected this node. */
  get #spoolAfterMs(): number {
    const { spooling } = this.#ports;
    return spooling === undefined || this.#refusal !== undefined ? Number.POSITIVE_INFINITY : spooling.spoolAfterMs;
  }

  /** `isSpooling`: the node has already waited for its replica, and its spool has not taken this write. */
  async #retryReplicaUntilStoredOrSpooled(write: AnyWrite, isSpooling: boolean): Promise<void> {
    const { log, pause, spooling } = this.#ports;
    let waited = 0;
    let reminded: number | undefined;
    for (let delay = MIN_BACKOFF_MS; ; delay = Math.min(MAX_BACKOFF_MS, delay * 2)) {
      const start = performance.now();
      try {
        await this.#target.append(write);
        if (reminded !== undefined) log('info', 'the replica answers again: this node continues');
        return;
      } catch (error) {
        if (isPermanentError(error)) throw error;
        this.#lastError = error;
        waited += performance.now() - start;
        const spoolAfterMs = this.#spoolAfterMs;
        const maySpool = spoolAfterMs < Number.POSITIVE_INFINITY;
        const isSpoolDue = maySpool && (isSpooling || waited >= spoolAfterMs);
        const reason = isSpoolDue ? this.#trySpoolWrite(write) : error;
        if (reason === undefined) return;
        // The first failure is not logged: the connection may merely have dropped.
        if (delay > MIN_BACKOFF_MS && (reminded === undefined || waited - reminded >= REMIND_AFTER_MS)) {
          log('error', `this node waits, and nothing is lost: ${formatErrorLine(reason)}`);
          if (spooling?.waitsForFirst === true) log('error', FIRST_WRITE_HINT);
          if (spooling?.problem !== undefined) log('error', `It cannot continue alone: ${spooling.problem}`);
          const isSoon = maySpool && !isSpoolDue;
          log('error', isSoon ? `It continues alone after ${spoolAfterMs / 1000} s` : LOST_REPLICA_HINT);
          reminded = waited;
        }
        await pause(delay);
        waited += delay;
      }
    }
  }

  /** Adds the write to the spool. Returns the error if the spool cannot accept it; the node then waits. */
  #trySpoolWrite(write: AnyWrite): unknown {
    const { spooling, log } = this.#ports;
    if (spooling === undefined) return new TypeError('this node has no spool');
    try {
      spooling.add(write);
    } catch (error) {
      if (isPermanentError(error)) throw error;
      return error;
    }
    void this.#target.retryUntilConnected();
    const { spool } = spooling;
    if (spool === undefined || performance.now() - this.#reminded < REMIND_AFTER_MS) return undefined;
    this.#reminded = performance.now();
    const only = `Only ${spool.folder} has its newest changes (${formatBytes(spool.size)})`;
    log(
      'error',
      `ALARM: this node continues without its replica. ${only}: if that is lost, its channels can only be closed`,
    );
    log(
      'error',
      `Once the replica is back, it gets them automatically: ${formatErrorLine(this.#lastError ?? 'still connecting')}`,
    );
    return undefined;
  }

  async #connectToReplica() {
    const before = this.#ports.spooling?.spool;
    // With a spool, no version is reported: the replica has yet to receive the spooled writes.
    const version = before === undefined ? this.#version : undefined;
    try {
      const connection = await this.#ports.open({ nodeId: this.#nodeId, version });
      this.#refusal = undefined;
      if (before !== undefined) this.#ports.log('info', 'the replica has every change again: the spool is empty');
      this.#reminded = Number.NEGATIVE_INFINITY;
      return connection;
    } catch (error) {
      if (isPermanentError(error)) this.#refusal = error;
      this.#lastError = error;
      throw error;
    }
  }
}

/** Formats an error and its remedy as one log line. */
export const formatErrorLine = (error: unknown): string =>
  error instanceof LedgerholdError ? `${error.message}. ${error.remedy}` : getErrorMessage(error);
