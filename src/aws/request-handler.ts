import { getProcessProxy } from '../io/process-proxy.ts';

/** The `requestHandler` option of an SDK client: through the proxy, if there is one. Times in milliseconds. */
export const createProxyAwareRequestHandler = <Options extends object>(options: Options): Options =>
  // This option accepts a handler too, but the SDK's type does not say so.
  (getProcessProxy()?.requestHandler(options) as Options | undefined) ?? options;
