import pLimit from 'p-limit';
import { getErrorMessage } from '../../../core/errors.ts';
import type { Connection } from '../connection.ts';
import { NO_FREE_CONNECTION } from '../failures.ts';
import type { ToolOptions } from '../tools.ts';
import { openSession } from './session.ts';
import type { Session } from './session-port.ts';

/**
 * The connections of a restore to one database. It opens another one whenever all are busy, until the server refuses
 * that. Statements have no time limit: building an index may take hours. After `close`, or once the signal aborts,
 * `take` and `discard` reject with the reason.
 */
export class SessionPool {
  private readonly connection: Connection;
  private readonly options: ToolOptions;
  private readonly prepare: (session: Session) => Promise<void>;
  private readonly sessions = new Set<Session>();
  private readonly idle: Session[] = [];
  private readonly closed = new AbortController();
  private readonly signal: AbortSignal;
  /** Behind a command, connecting takes two connections for a moment. */
  private readonly oneAtATime = pLimit(1);
  private isServerFull = false;
  private onChange: (() => void) | undefined;

  constructor(
    connection: Connection,
    options: ToolOptions & { readonly signal?: AbortSignal },
    prepare: (session: Session) => Promise<void>,
  ) {
    this.connection = connection;
    this.options = options;
    this.prepare = prepare;
    this.signal = AbortSignal.any([this.closed.signal, ...(options.signal === undefined ? [] : [options.signal])]);
    this.signal.addEventListener('abort', () => void this.close(), { once: true });
  }

  take(): Promise<Session> {
    return this.oneAtATime(async () => {
      for (;;) {
        this.signal.throwIfAborted();
        const session = this.idle.pop();
        if (session !== undefined) return session;
        if (this.isServerFull && this.sessions.size > 0) await new Promise<void>((wake) => (this.onChange = wake));
        else await this.tryConnect();
      }
    });
  }

  giveBack(session: Session): void {
    this.idle.push(session);
    this.onChange?.();
  }

  /** For a session that has had an error. */
  async discard(session: Session): Promise<void> {
    await session.close();
    this.sessions.delete(session);
    this.onChange?.();
    this.signal.throwIfAborted();
  }

  /** Also interrupts the statements that are running. Never rejects. */
  async close(): Promise<void> {
    this.closed.abort();
    await Promise.all([...this.sessions].map((session) => session.close()));
  }

  private async tryConnect(): Promise<void> {
    let session: Session | undefined;
    try {
      session = await openSession(this.connection, this.options, Infinity);
      this.sessions.add(session);
      this.signal.throwIfAborted();
      await this.prepare(session);
      this.idle.push(session);
    } catch (error) {
      if (session !== undefined) await this.discard(session);
      this.isServerFull = this.sessions.size > 0 && NO_FREE_CONNECTION.test(getErrorMessage(error));
      if (!this.isServerFull) throw error;
    }
  }
}
