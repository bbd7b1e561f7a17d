import { isNativeError } from 'node:util/types';
import { NodeHttpHandler, type NodeHttpHandlerOptions } from '@smithy/node-http-handler';
import { type Proxy, proxyOf, withoutLogin } from '../io/proxy.ts';
import { leaveBy } from '../io/way-out.ts';

/** Sends all HTTP calls of this process through the proxy in its environment, if there is one. */
export function leaveAsSaidBy(env: NodeJS.ProcessEnv): void {
  const proxy = proxyOf(env);
  leaveBy(proxy && { proxy, requestHandler: (options) => new ByProxy(options, proxy) });
}

type Sent = Parameters<NodeHttpHandler['handle']>;

class ByProxy extends NodeHttpHandler {
  readonly #proxy: Proxy;

  constructor(options: NodeHttpHandlerOptions, proxy: Proxy) {
    const proxyEnv = proxy.variables;
    const { httpAgent, httpsAgent } = options;
    super({ ...options, httpAgent: { ...httpAgent, proxyEnv }, httpsAgent: { ...httpsAgent, proxyEnv } });
    this.#proxy = proxy;
  }

  /** An error names the proxy that the call went through. */
  override async handle(...[request, options]: Sent): ReturnType<NodeHttpHandler['handle']> {
    const { protocol, hostname, port } = request;
    const by = this.#proxy.saidOf(new URL(`${protocol}//${hostname}${port === undefined ? '' : `:${port}`}`));
    try {
      const answer = await super.handle(request, options);
      if (answer.response.statusCode !== 407 || by === '') return answer;
      throw Object.assign(new Error('it asks for a login'), { code: 'ERR_PROXY_TUNNEL' });
    } catch (error) {
      if (isNativeError(error) && by !== '') error.message = `${withoutLogin(error.message)},${by}`;
      throw error;
    }
  }
}
