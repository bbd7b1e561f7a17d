import { type Context, Hono, type MiddlewareHandler } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import { secureHeaders } from 'hono/secure-headers';
import type { ContentfulStatusCode } from 'hono/utils/http-status';
import { type ErrorKind, LedgerholdError } from '#core/errors.ts';
import type { ConsoleService } from '#features/console/service.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import type { Assets } from './assets.ts';
import type { ConsoleSession } from './sessions.ts';

/** A way to sign in. */
export interface SignIn {
  /** Its own routes, and guards that refuse requests from other sites. */
  readonly routes: Hono;
  findSession(c: Context): ConsoleSession | undefined;
  /** Answers a request without a session. */
  refuseStranger(c: Context): Response;
  signOut(c: Context): void;
}

const MAX_BODY_BYTES = 8192;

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

export const refuse = (
  c: Context,
  status: ContentfulStatusCode,
  message: string,
  remedy: string,
  name = 'RequestRefused',
): Response => c.json({ error: { name, message, remedy } }, status);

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

export const readJsonBody = (c: Context): Promise<unknown> =>
  c.req.json().catch(() => {
    throw new UsageError('the request is not JSON', 'Reload the page.');
  });

/** A proxy may pass on the path below which the console is, or remove it. */
function getPathBelow(base: string, { url }: Request): string {
  const path = new URL(url).pathname.replace(/\/+/g, '/');
  return `${path}/`.startsWith(`${base}/`) ? path.slice(base.length) || '/' : path;
}

/** `base`: the path of the console's public address, without a slash at its end. */
export function createConsoleApp(service: ConsoleService, signIn: SignIn, assets: Assets, base = '') {
  const app = new Hono<{ Variables: ConsoleSession }>({ getPath: (request) => getPathBelow(base, request) });
  app.use(SECURE_HEADERS, limitBody, (c, next) => {
    c.header('cache-control', 'no-store');
    return next();
  });
  app.route('/', signIn.routes);
  for (const [path, { type, text }] of assets)
    app.get(path, (c) => c.body(text, 200, { 'content-type': `${type}; charset=utf-8` }));

  app.use('/api/*', async (c, next) => {
    const session = signIn.findSession(c);
    if (session === undefined) return signIn.refuseStranger(c);
    c.set('person', session.person);
    return next();
  });
  app.delete('/api/session', (c) => {
    signIn.signOut(c);
    return c.json({});
  });
  app.get('/api/state', async (c) => c.json(await service.readState(c.var.person)));
  app.get('/api/views/:name', async (c) => c.json(await service.readView(c.req.param('name'), c.req.query())));
  app.get('/api/chain-file', async (c) => {
    const { size, body } = await service.openChainFile(c.req.query(), c.var.person);
    const headers = { 'content-type': 'application/octet-stream', 'content-length': String(size) };
    return c.body(ReadableStream.from(body), 200, headers);
  });
  app.post('/api/actions', async (c) => c.json(service.startAction(await readJsonBody(c), c.var.person), 202));
  app.post('/api/refresh', (c) => {
    service.refresh(c.var.person);
    return c.json({});
  });

  app.notFound((c) => refuse(c, 404, 'there is no such page', `Open ${base}/.`));
  app.onError((error, c) =>
    c.json({ error: service.describeProblem(error) }, error instanceof LedgerholdError ? STATUSES[error.kind] : 500),
  );
  return app;
}
