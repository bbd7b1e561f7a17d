import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { ADMIN_USER } from './config.ts';
import { createToken } from './wallet-api.ts';

export interface TokenServer extends AsyncDisposable {
  readonly url: string;
}

/** An OAuth 2 server on loopback, which gives every client a token of the validator's administrator. */
export async function startTokenServer(): Promise<TokenServer> {
  const server = createServer((request, response) => {
    request.resume();
    void createToken(ADMIN_USER).then((token) => {
      response.setHeader('content-type', 'application/json');
      response.end(JSON.stringify({ access_token: token, token_type: 'Bearer', expires_in: 120 }));
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');

  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/oauth/token`,
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}
