import { isNativeError } from 'node:util/types';
import { NodeHttpHandler, type NodeHttpHandlerOptions } from '@smithy/node-http-handler';
import { setProcessProxy } from '#io/http/process-proxy.ts';
import { type Proxy, readProxySettings, stripUrlCredentials } from '#io/http/proxy.ts';

/** Sends all HTTP calls of this process through the proxy in its environment, if there is one. */
export function configureProxyFromEnv(env: NodeJS.ProcessEnv): void {
  const proxy = readProxySettings(env);
  setProcessProxy(proxy && { proxy, requestHandler: (options) => new ProxyHttpHandler(options, proxy) });
}

type HandleArgs = Parameters<NodeHttpHandler['handle']>;

class ProxyHttpHandler extends NodeHttpHandler {
  readonly #proxy: Proxy;

  constructor(options: NodeHttpHandlerOptions, proxy: Proxy) {
    const proxyEnv = proxy.variables;
    const { httpAgent, httpsAgent } = options;
    super({ ...options, httpAgent: { ...httpAgent, proxyEnv }, httpsAgent: { ...httpsAgent, proxyEnv } });
    this.#proxy = proxy;
  }

  /** Adds the proxy's address to the message of any error from a proxied request. */
  override async handle(...[request, options]: HandleArgs): ReturnType<NodeHttpHandler['handle']> {
    const { protocol, hostname, port } = request;
    const proxySuffix = this.#proxy.describeRoute(
      new URL(`${protocol}//${hostname}${port === undefined ? '' : `:${port}`}`),
    );
    try {
      const result = await super.handle(request, options);
      if (result.response.statusCode !== 407 || proxySuffix === '') return result;
      throw Object.assign(new Error('it asks for a login'), { code: 'ERR_PROXY_TUNNEL' });
    } catch (error) {
      if (isNativeError(error) && proxySuffix !== '')
        error.message = `${stripUrlCredentials(error.message)},${proxySuffix}`;
      throw error;
    }
  }
}
