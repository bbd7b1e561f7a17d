import { type Context, Hono } from 'hono';
import * as z from 'zod';
import type { Clock } from '#core/ports.ts';
import { readJsonBody, refuse, type SignIn } from './app.ts';
import { createSessions, createToken, digestToken } from './sessions.ts';

const SESSION_SECONDS = 12 * 3600;
/** Any port, because a tunnel may use another one. Another name means that a foreign site's DNS points here. */
const LOOPBACK_HOST = /^(127\.0\.0\.1|localhost|\[::1\])(:\d{1,5})?$/;
const OPEN_LINK = 'Open the newest link that `ledgerhold console` has printed in its terminal.';

const SignInRequest = z.object({ code: z.string() });

/** The token is sent in a header: a cookie would also go to every other port of this machine. */
const getToken = (c: Context): string => /^Bearer (\S+)$/.exec(c.req.header('authorization') ?? '')?.[1] ?? '';

/**
 * Sign-in without accounts: whoever can read the terminal gets a code, and exchanges it once for a session. There is
 * one code at a time. `onCode` gets the first, and the next whenever one is used.
 */
export function createLinkSignIn(clock: Clock, onCode: (code: string) => void): SignIn {
  const sessions = createSessions(clock, SESSION_SECONDS);
  const issueCode = () => {
    const code = createToken();
    onCode(code);
    return digestToken(code);
  };
  let current = issueCode();
  const routes = new Hono();
  routes.use(async (c, next) => {
    const host = c.req.header('host') ?? '';
    if (!LOOPBACK_HOST.test(host))
      return refuse(c, 403, 'the console answers only at 127.0.0.1', 'To share it, see docs/console.md.');
    const isOwn = (c.req.header('origin') ?? `http://${host}`) === `http://${host}`;
    return isOwn ? next() : refuse(c, 403, 'the request comes from another site', OPEN_LINK);
  });
  routes.post('/api/session', async (c) => {
    const code = SignInRequest.safeParse(await readJsonBody(c)).data?.code ?? '';
    if (digestToken(code) !== current)
      return refuse(c, 401, 'this link was used, or is of an earlier start', OPEN_LINK);
    current = issueCode();
    return c.json({ token: sessions.open({}) });
  });
  return {
    routes,
    findSession: (c) => sessions.find(getToken(c)),
    refuseStranger: (c) => refuse(c, 401, 'you are not signed in', OPEN_LINK),
    signOut: (c) => sessions.close(getToken(c)),
  };
}
