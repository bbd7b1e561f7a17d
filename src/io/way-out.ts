import type { Proxy } from './proxy.ts';

interface WayOut {
  readonly proxy: Proxy;
  /** Makes the `requestHandler` for AWS clients from these options. */
  readonly requestHandler: (options: object) => object;
}

/** The proxy for all calls of this process, if any. Only the command line sets it. Lambdas have none. */
let set: WayOut | undefined;

export const wayOut = (): WayOut | undefined => set;

export function leaveBy(way: WayOut | undefined): void {
  set = way;
}
