import type { StartRequest } from '../drill/start-options.ts';
import type { TestOptions } from '../loop/run-list.ts';
import type { ClientOverrides } from './chain.ts';
import type { DrillOptions, SecondAccount } from './set-test.ts';

export interface DrillRequest
  extends StartRequest,
    Omit<ClientOverrides, 'prefersStored'>,
    Pick<DrillOptions, 'onStep' | 'onProgress' | 'jobs' | 'decrypt' | 'isFresh'> {
  /** An id, a number, a slot, or `latest`, which is the default. */
  readonly set?: string;
  readonly node?: string;
  /** An age identity file, or `kms`. */
  readonly identity?: string;
  /** The folder for the restored data. Default: `restoreTests.dir`, or else the system's folder for temporary files. */
  readonly dir?: string;
  /** The public half of `decrypt`, if that is a passing key. */
  readonly recipient?: string;
  /** For a chain: imports every block, as a member has to. */
  readonly fromBlock0?: boolean;
  readonly drillNetwork?: SecondAccount['drillNetwork'];
}

export type CommonTestOptions = Omit<TestOptions, 'dir'>;
