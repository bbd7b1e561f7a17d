/** Values in PostgreSQL's text format; null is NULL. */
export type SqlRow = readonly (string | null)[];

/** One open connection. After an error it cannot be used again. Methods reject with a subclass of `CaptureFailed`. */
export interface Session {
  run(command: string): Promise<void>;
  /** `query` is a SELECT without a semicolon. Its rows must fit into memory. */
  queryRows(query: string): Promise<SqlRow[]>;
  /**
   * Runs a `COPY … FROM stdin` without a semicolon. `rows` must not change until it resolves. They are whole lines, or,
   * except behind a `via` command, in the binary format. Resolves to the number of rows that the server has accepted.
   */
  copyIn(statement: string, rows: Buffer): Promise<number>;
  /** Never rejects. The server rolls back an open transaction. May be called again. */
  close(): Promise<void>;
}
