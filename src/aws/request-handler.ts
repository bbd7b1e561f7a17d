import { getProcessProxy } from '../io/process-proxy.ts';

/** Without these, the SDK waits for ever. */
const DEFAULT_TIMEOUTS = { connectionTimeout: 5_000, socketTimeout: 60_000 };

/** The `requestHandler` option of an SDK client: through the proxy, if there is one. Times in milliseconds. */
export function createProxyAwareRequestHandler<Options extends object>(given: Options): Options {
  const options = { ...DEFAULT_TIMEOUTS, ...given };
  // This option accepts a handler too, but the SDK's type does not say so.
  return (getProcessProxy()?.requestHandler(options) as Options | undefined) ?? options;
}

/** The options of an SDK client with that handler. Without a Region, the SDK picks one. */
export const buildClientOptions = (region?: string, timeouts: object = {}) => ({
  requestHandler: createProxyAwareRequestHandler(timeouts),
  ...(region && { region }),
});
