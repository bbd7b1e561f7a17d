export type TerminationSignal = 'SIGHUP' | 'SIGINT' | 'SIGTERM';

/** The abort reason of a context's signal after the process was asked to end. */
export class Interrupted extends Error {
  static override readonly name = 'Interrupted';
  override readonly name = 'Interrupted';
  readonly signal: TerminationSignal;
  /** A use case replaces this text if some of its work continues or was not undone. */
  remedy = 'It stopped cleanly. It is safe to run the command again.';
  constructor(signal: TerminationSignal) {
    super(`interrupted by ${signal}`);
    this.signal = signal;
  }
}
