import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { getRequestListener } from '@hono/node-server';
import { expect, test } from '@jest/globals';
import { createConsoleApp } from '#web/app.ts';
import { createLinkSignIn } from '#web/link-sign-in.ts';
import { openToyConsole } from '../support/console/service.ts';
import { buildToyVault } from '../support/console/toy-vault.ts';
import { serve } from '../support/loopback.ts';

test('the web console accepts chunked and empty requests without Content-Length', async () => {
  const now = new Date();
  const toy = await buildToyVault({ backups: 1, chainBackups: 1, members: 0, now });
  const { service, clock } = await openToyConsole(toy, now, true);
  const codes: string[] = [];
  const links = createLinkSignIn(clock, (code) => codes.push(code));
  const app = createConsoleApp(service, links, new Map());
  await using server = await serve(getRequestListener(app.fetch, { overrideGlobalObjects: false }));
  const answer = await fetch(`${server.origin}/api/session`, {
    method: 'POST',
    body: JSON.stringify({ code: codes[0] }),
  });
  const headers = { authorization: `Bearer ${((await answer.json()) as { token: string }).token}` };
  const send = async (method: string, path: string, ...chunks: string[]) => {
    const call = request(`${server.origin}/api/${path}`, { method, headers });
    for (const chunk of chunks) call.write(chunk);
    const [response] = (await once(call.end(), 'response')) as [IncomingMessage];
    return response.resume().statusCode;
  };
  expect(await send('POST', 'actions', '{"kind":', '"verify"}')).toBe(202);
  expect(await send('POST', 'actions', ' '.repeat(9000))).toBe(413);
  expect(await send('DELETE', 'session')).toBe(200);
  expect(await send('GET', 'state')).toBe(401);
  await service.waitUntilIdle();
});
