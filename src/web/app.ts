import { type Context, Hono, type MiddlewareHandler } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import { secureHeaders } from 'hono/secure-headers';
import type { ContentfulStatusCode } from 'hono/utils/http-status';
import * as z from 'zod';
import { type ErrorKind, LedgerholdError } from '../core/errors.ts';
import type { ConsoleService } from '../features/console/service.ts';
import { UsageError } from '../features/shared/usage-error.ts';
import type { Assets } from './assets.ts';
import type { Sessions } from './sessions.ts';

const MAX_BODY_BYTES = 8192;
/** Any port, because a tunnel may use another one. Another name means that a foreign site's DNS points here. */
const LOOPBACK_HOST = /^(127\.0\.0\.1|localhost|\[::1\])(:\d{1,5})?$/;

const SignIn = z.object({ code: z.string() });

const STATUSES: Readonly<Record<ErrorKind, ContentfulStatusCode>> = {
  usage: 400,
  refused: 403,
  violation: 409,
  unknown: 409,
  external: 502,
};

const SECURE_HEADERS = secureHeaders({
  contentSecurityPolicy: {
    defaultSrc: ["'none'"],
    scriptSrc: ["'self'"],
    styleSrc: ["'self'"],
    imgSrc: ["'self'"],
    connectSrc: ["'self'"],
    baseUri: ["'none'"],
    formAction: ["'none'"],
    frameAncestors: ["'none'"],
  },
  strictTransportSecurity: false,
  xFrameOptions: 'DENY',
});

const refuse = (c: Context, status: ContentfulStatusCode, message: string, remedy: string): Response =>
  c.json({ error: { name: 'RequestRefused', message, remedy } }, status);

const OPEN_LINK = 'Open the newest link that `ledgerhold console` has printed in its terminal.';

const requireOwnOrigin: MiddlewareHandler = async (c, next) => {
  c.header('cache-control', 'no-store');
  const host = c.req.header('host') ?? '';
  const origin = c.req.header('origin');
  if (!LOOPBACK_HOST.test(host)) return refuse(c, 403, 'the console answers only at 127.0.0.1', OPEN_LINK);
  if (origin !== undefined && origin !== `http://${host}`)
    return refuse(c, 403, 'the request comes from another site', OPEN_LINK);
  return next();
};

const refuseLargeBody = bodyLimit({
  maxSize: MAX_BODY_BYTES,
  onError: (c) => refuse(c, 413, 'the request is too large', 'Shorten it.'),
});

/** Without `Content-Length`, `bodyLimit` copies the request, which fails for the Node adapter's imitation of one. */
const limitBody: MiddlewareHandler = (c, next) => {
  const { url, method, headers, body } = c.req.raw;
  if (body !== null) c.req.raw = new Request(url, { method, headers, body, duplex: 'half' });
  return refuseLargeBody(c, next);
};

/** The token is sent in a header, not as a cookie, so a browser never adds it to another site's request. */
const getToken = (c: Context): string => /^Bearer (\S+)$/.exec(c.req.header('authorization') ?? '')?.[1] ?? '';

const readJsonBody = (c: Context): Promise<unknown> =>
  c.req.json().catch(() => {
    throw new UsageError('the request is not JSON', 'Reload the page.');
  });

export function createConsoleApp(service: ConsoleService, sessions: Sessions, assets: Assets): Hono {
  const app = new Hono();
  app.use(SECURE_HEADERS, requireOwnOrigin);
  app.use(limitBody);
  for (const [path, { type, text }] of assets)
    app.get(path, (c) => c.body(text, 200, { 'content-type': `${type}; charset=utf-8` }));

  app.post('/api/session', async (c) => {
    const token = sessions.signIn(SignIn.safeParse(await readJsonBody(c)).data?.code ?? '');
    return token === undefined
      ? refuse(c, 401, 'this link was used, or is of an earlier start', OPEN_LINK)
      : c.json({ token });
  });
  app.use('/api/*', async (c, next) =>
    sessions.isValid(getToken(c)) ? next() : refuse(c, 401, 'you are not signed in', OPEN_LINK),
  );
  app.delete('/api/session', (c) => {
    sessions.signOut(getToken(c));
    return c.json({});
  });
  app.get('/api/state', async (c) => c.json(await service.readState()));
  app.get('/api/views/:name', async (c) => c.json(await service.readView(c.req.param('name'), c.req.query())));
  app.post('/api/actions', async (c) => c.json(service.startAction(await readJsonBody(c)), 202));
  app.post('/api/refresh', (c) => {
    service.refresh();
    return c.json({});
  });

  app.notFound((c) => refuse(c, 404, 'there is no such page', OPEN_LINK));
  app.onError((error, c) =>
    c.json({ error: service.describeProblem(error) }, error instanceof LedgerholdError ? STATUSES[error.kind] : 500),
  );
  return app;
}
