/** The part of a process stream that the screen needs. */
export interface Sink {
  /** Calls `done` when the text is written, or with an error. */
  write(text: string | Uint8Array, done?: (error?: Error | null) => void): unknown;
  readonly isTTY?: boolean;
  /** The width of a terminal. */
  readonly columns?: number;
  /** Its height. */
  readonly rows?: number;
}
