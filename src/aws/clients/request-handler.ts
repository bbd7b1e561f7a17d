import { readFileSync } from 'node:fs';
import { createSecureContext, getCACertificates, type SecureContext } from 'node:tls';
import { getProcessProxy } from '#io/http/process-proxy.ts';

/** Without a limit, a call from a subnet that has no route to the service waits for minutes. */
const CONNECT_MS = 5_000;

/** glibc waits five seconds for each name server that is down, and asks at most three. */
const LOOKUP_MS = 10_000;

/** The SDK's limit includes the look-up of the name. A Lambda function has one name server, and little time. */
const getConnectionTimeout = (): number =>
  process.env['AWS_LAMBDA_FUNCTION_NAME'] === undefined ? LOOKUP_MS + CONNECT_MS : CONNECT_MS;

/** Without it, the SDK waits for ever. */
const SOCKET_TIMEOUT_MS = 60_000;

/**
 * Adds the connection timeout to a client's `requestHandler` option. The wait for a response stays as it is, because
 * an invoked Lambda function may take minutes. A handler object has its timeouts already.
 */
export function withConnectionTimeout(requestHandler: object = {}): object {
  const isHandler = 'handle' in requestHandler;
  return isHandler ? requestHandler : { connectionTimeout: getConnectionTimeout(), ...requestHandler };
}

/** Created on first use, because parsing the certificates is slow and most commands call no AWS service. */
let getSecureContext: (() => SecureContext) | undefined;

/** Makes SDK clients trust the authorities in a PEM file too. Unlike the AWS CLI, the SDK ignores `AWS_CA_BUNDLE`. */
export function trustCaBundle(file: string): void {
  const bundle = readFileSync(file, 'utf8');
  let created: SecureContext | undefined;
  getSecureContext = () => (created ??= createSecureContext({ ca: [...getCACertificates(), bundle] }));
}

/** Whether a call works only through our agent, which has the proxy and the trusted authorities. */
export const needsOwnAgent = (): boolean => getSecureContext !== undefined || getProcessProxy() !== undefined;

/** The `requestHandler` option of an SDK client: through the proxy, if there is one. Times in milliseconds. */
export function createProxyAwareRequestHandler<Options extends object>(given: Options): Options {
  const timeouts = { connectionTimeout: getConnectionTimeout(), socketTimeout: SOCKET_TIMEOUT_MS };
  const options: Options & { httpsAgent?: object } = { ...timeouts, ...given };
  if (getSecureContext !== undefined) options.httpsAgent = { ...options.httpsAgent, secureContext: getSecureContext() };
  // This option accepts a handler too, but the SDK's type does not say so.
  return (getProcessProxy()?.requestHandler(options) as Options | undefined) ?? options;
}

/** The options of an SDK client with that handler. Without a Region, the SDK picks one. */
export const buildClientOptions = (region?: string, timeouts: object = {}) => ({
  requestHandler: createProxyAwareRequestHandler(timeouts),
  ...(region && { region }),
});
