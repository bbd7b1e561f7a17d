import { LedgerholdError } from '#core/errors.ts';
import type { AnyWrite, NodeReport, WriteTarget } from '../ports.ts';

export interface ReplicaConnection extends WriteTarget {
  /** Resolves when either side has closed the connection. */
  readonly ended: Promise<void>;
  report(report: NodeReport): Promise<void>;
}

export interface ConnectionPorts {
  readonly open: () => Promise<ReplicaConnection>;
  readonly pause: (ms: number) => Promise<unknown>;
}

const RECONNECT_DELAY_MS = 1000;

/** Retrying cannot fix these errors, so lightningd has to stop. */
export const isPermanentError = (error: unknown): boolean =>
  error instanceof LedgerholdError && ['refused', 'usage', 'violation'].includes(error.kind);

/**
 * A connection that opens at the first write, because lightningd also starts plugins just to query their options. After
 * that it reconnects whenever it closes, so the replica knows that the node is alive and admits no second one.
 */
export class PersistentConnection {
  readonly #ports: ConnectionPorts;
  #connection: ReplicaConnection | undefined;
  #opening: Promise<ReplicaConnection> | undefined;
  #isClosed = false;
  #isReconnecting = false;

  constructor(ports: ConnectionPorts) {
    this.#ports = ports;
  }

  /** Rejects as `Target.append` does. After a failure the next call uses a new connection. */
  async append(write: AnyWrite): Promise<void> {
    const connection = this.#connection ?? (await this.#connectWithAutoReconnect());
    try {
      await connection.append(write);
    } catch (error) {
      if (this.#connection === connection) this.#connection = undefined;
      await connection.close();
      throw error;
    }
  }

  async report(report: NodeReport): Promise<void> {
    await (this.#connection ?? (await this.#connectWithAutoReconnect())).report(report);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#connection?.close();
  }

  /** Retries until connected or closed. Gives up at a permanent error, which the next write then reports. */
  async retryUntilConnected(): Promise<void> {
    if (this.#isReconnecting) return;
    this.#isReconnecting = true;
    while (this.#connection === undefined && !this.#isClosed) {
      try {
        await this.#connectWithAutoReconnect();
      } catch (error) {
        if (isPermanentError(error)) break;
        await this.#ports.pause(RECONNECT_DELAY_MS);
      }
    }
    this.#isReconnecting = false;
  }

  #connectWithAutoReconnect(): Promise<ReplicaConnection> {
    this.#opening ??= this.#ports
      .open()
      .then((connection) => {
        this.#connection = connection;
        void connection.ended.then(() => {
          if (this.#connection !== connection) return undefined;
          this.#connection = undefined;
          return this.retryUntilConnected();
        });
        return connection;
      })
      .finally(() => {
        this.#opening = undefined;
      });
    return this.#opening;
  }
}
