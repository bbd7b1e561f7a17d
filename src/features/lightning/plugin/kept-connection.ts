import { LedgerholdError } from '../../../core/errors.ts';
import type { NodeReport, Target, Write } from '../ports.ts';

export interface Connection extends Target {
  /** Resolves when it has ended, whoever has ended it. */
  readonly ended: Promise<void>;
  report(report: NodeReport): Promise<void>;
}

export interface ConnectionPorts {
  readonly open: () => Promise<Connection>;
  readonly pause: (ms: number) => Promise<unknown>;
}

const PAUSE_MS = 1000;

/** Waiting does not change these errors: lightningd has to stop. */
export const isFinal = (error: unknown): boolean =>
  error instanceof LedgerholdError && ['refused', 'usage', 'violation'].includes(error.kind);

/**
 * A connection that is opened by the first write, because lightningd also starts plugins to ask for their options. From then
 * on it is opened again whenever it ends. So the replica always knows that the node lives, and lets no other one in.
 */
export class KeptConnection {
  readonly #ports: ConnectionPorts;
  #connection: Connection | undefined;
  #opening: Promise<Connection> | undefined;
  #isClosed = false;
  #isReaching = false;

  constructor(ports: ConnectionPorts) {
    this.#ports = ports;
  }

  /** Rejects as `Target.append` does. After a failure the next call uses a new connection. */
  async append(write: Write): Promise<void> {
    const connection = this.#connection ?? (await this.#open());
    try {
      await connection.append(write);
    } catch (error) {
      if (this.#connection === connection) this.#connection = undefined;
      await connection.close();
      throw error;
    }
  }

  async report(report: NodeReport): Promise<void> {
    await (this.#connection ?? (await this.#open())).report(report);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#connection?.close();
  }

  /** Opens it in the background. Ends when there is a connection, or never can be: then the next write says why. */
  async reach(): Promise<void> {
    if (this.#isReaching) return;
    this.#isReaching = true;
    while (this.#connection === undefined && !this.#isClosed) {
      try {
        await this.#open();
      } catch (error) {
        if (isFinal(error)) break;
        await this.#ports.pause(PAUSE_MS);
      }
    }
    this.#isReaching = false;
  }

  #open(): Promise<Connection> {
    this.#opening ??= this.#ports
      .open()
      .then((connection) => {
        this.#connection = connection;
        void connection.ended.then(() => {
          if (this.#connection !== connection) return undefined;
          this.#connection = undefined;
          return this.reach();
        });
        return connection;
      })
      .finally(() => {
        this.#opening = undefined;
      });
    return this.#opening;
  }
}
