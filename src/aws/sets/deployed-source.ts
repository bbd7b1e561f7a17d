import type { CaptureOrder, Captures } from '#core/ports.ts';

/** The capture steps that follow `start`, for one kind of source. They need nothing but the handle. */
export type CaptureTracker = Pick<Captures, 'poll' | 'finish' | 'attest'>;

/** The source of one component. */
export interface DeployedSource {
  readonly kind: string;
  /** The source's location, shown to users and stored in the receipt. Contains no secret. */
  readonly at: string;
  /** Starts a capture, and returns the handle for polling it. Absent if nothing on AWS can capture this source. */
  readonly start?: (order: CaptureOrder) => Promise<string>;
  /** The kind of tracker that handles the steps after `start`. Default: `kind`. */
  readonly end?: string;
}
