import type { Proxy } from './proxy.ts';

interface ProcessProxy {
  readonly proxy: Proxy;
  /** Makes the `requestHandler` for AWS clients from these options. */
  readonly requestHandler: (options: object) => object;
}

/** The proxy for all calls of this process, if any. Only the command line sets it. Lambdas have none. */
let current: ProcessProxy | undefined;

export const getProcessProxy = (): ProcessProxy | undefined => current;

export function setProcessProxy(processProxy: ProcessProxy | undefined): void {
  current = processProxy;
}
