import { Hono, type Context as HonoContext } from 'hono';
import { deleteCookie, getCookie, getSignedCookie, setCookie, setSignedCookie } from 'hono/cookie';
import type { ConsoleConfig } from '#config/sections/console.ts';
import type { SignInProvider } from '#features/console/people.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { describeError } from '#features/shared/errors/describe-error.ts';
import { logProgress, logWarning } from '#features/shared/log.ts';
import type { Challenge } from '#io/http/oidc.ts';
import { refuse, type SignIn } from './app.ts';
import { formatRefusalPage, getBasePath } from './assets.ts';
import { createSessions, createToken, digestToken } from './sessions.ts';

export const CALLBACK_PATH = '/auth/callback';

const SESSION_SECONDS = 8 * 3600;
/** The time that a person has at the provider. */
const ATTEMPT_SECONDS = 15 * 60;
/**
 * Replaces the token, so that the next sign-in asks for a password again and another person can use the browser. After a
 * sign-out, a dot and its time in milliseconds follow.
 */
const SIGNED_OUT = 'signed-out';
/** The provider's session can outlast the browser's, so that mark must too. */
const SIGNED_OUT_SECONDS = 90 * 86_400;
const SESSION_REMAINS =
  'Signing out here does not end the session at your identity provider. On a shared computer, sign out there too.';
const LOGIN_REUSED =
  'The identity provider did not ask who you are: it still has the session from before the sign-out. Sign out there, then sign in again.';
/** A route of the page. It only ever becomes a fragment of our own address. */
const VIEW = /^(?:[\w-]{1,60}\/?){0,4}$/;

/** A sign-in under way. The browser keeps it in a signed cookie, so that strangers cannot fill our memory. */
type Attempt = Challenge & { readonly view: string; readonly expiresAt: number };

/** Sign-in by OpenID Connect. Every address comes from the config: `Host` and forwarding headers are never read. */
export function createOidcSignIn(
  ctx: Pick<BaseContext, 'clock' | 'report'>,
  { url, session = SESSION_SECONDS }: ConsoleConfig,
  provider: SignInProvider,
): SignIn {
  const { origin, protocol } = new URL(url);
  const base = getBasePath(url);
  const sessions = createSessions(ctx.clock, session);
  const cookieKey = createToken();
  // Consoles on one host see each other's cookies.
  const sessionCookie = `ledgerhold-${digestToken(url).slice(0, 8)}`;
  const attemptCookie = `${sessionCookie}-attempt`;
  const cookie = { path: base || '/', httpOnly: true, secure: protocol === 'https:', sameSite: 'Lax' } as const;
  const getToken = (c: HonoContext) => getCookie(c, sessionCookie) ?? '';
  const setToken = (c: HonoContext, token: string) => {
    sessions.close(getToken(c));
    setCookie(c, sessionCookie, token, {
      ...cookie,
      ...(token.startsWith(SIGNED_OUT) && { maxAge: SIGNED_OUT_SECONDS }),
    });
  };
  const isSignedOut = (c: HonoContext) => getToken(c).startsWith(SIGNED_OUT);
  const getSecondsSinceSignOut = (c: HonoContext): number | undefined => {
    const [mark, time] = getToken(c).split('.');
    return mark === SIGNED_OUT && time !== undefined ? Math.max(0, +ctx.clock.now() - Number(time)) / 1000 : undefined;
  };
  const showRefusal = (c: HonoContext, status: 400 | 403 | 502, text: string) =>
    c.html(formatRefusalPage(base, text), status);

  const routes = new Hono();
  routes.use('/api/*', async (c, next) => {
    const isOwn = (c.req.header('origin') ?? origin) === origin;
    // A link or an image on another site sends no `Origin`.
    const isOfOtherSite = c.req.header('sec-fetch-site')?.endsWith('-site') === true;
    return isOwn && !isOfOtherSite ? next() : refuse(c, 403, 'the request comes from another site', `Open ${url}.`);
  });
  routes.get('/auth/login', async (c) => {
    const view = c.req.query('view') ?? '';
    if (!VIEW.test(view)) return showRefusal(c, 400, 'This link does not lead to a view of the console.');
    const { url: providerPage, challenge } = await provider.begin(isSignedOut(c));
    const attempt: Attempt = { ...challenge, view, expiresAt: ctx.clock.now().getTime() + ATTEMPT_SECONDS * 1000 };
    await setSignedCookie(c, attemptCookie, JSON.stringify(attempt), cookieKey, { ...cookie, maxAge: ATTEMPT_SECONDS });
    return c.redirect(providerPage);
  });
  routes.get(CALLBACK_PATH, async (c) => {
    const stored = await getSignedCookie(c, cookieKey, attemptCookie);
    const attempt = typeof stored === 'string' ? (JSON.parse(stored) as Attempt) : undefined;
    if (attempt === undefined || attempt.state !== c.req.query('state') || attempt.expiresAt < +ctx.clock.now())
      return showRefusal(c, 400, 'This sign-in has expired, or was begun in another tab or at another address.');
    deleteCookie(c, attemptCookie, cookie);
    const { name, role, whyRefused, loginAgeSeconds } = await provider.finish(new URL(c.req.url).searchParams, attempt);
    const sinceSignOut = getSecondsSinceSignOut(c);
    // Two durations are compared, so the two clocks need not agree. The provider's is rounded to seconds.
    if (sinceSignOut !== undefined && (loginAgeSeconds ?? 0) > Math.ceil(sinceSignOut)) {
      logWarning(ctx, `console: refused ${name}: the provider reused a login from before the sign-out`);
      return showRefusal(c, 403, LOGIN_REUSED);
    }
    if (sinceSignOut !== undefined && loginAgeSeconds === undefined)
      logWarning(
        ctx,
        `console: the provider sent no auth_time, so ${name} may not have logged in again after a sign-out`,
      );
    if (role === undefined) {
      logWarning(ctx, `console: refused ${name}: ${whyRefused}`);
      if (!isSignedOut(c)) setToken(c, SIGNED_OUT);
      return showRefusal(c, 403, `${name} is neither a viewer nor an operator. Ask your administrator for access.`);
    }
    setToken(c, sessions.open({ person: { name, role } }));
    logProgress(ctx, `console: ${name} signed in as ${role}`);
    return c.redirect(`${origin}${base}/#/${attempt.view}`);
  });
  // The reason may name hosts and secrets' places, so a stranger does not see it.
  routes.onError((error, c) => {
    const { name, message, remedy } = describeError(error);
    logWarning(ctx, `console: a sign-in failed: ${message}. ${remedy}`);
    const what = name === 'SignInRefused' ? 'has not confirmed who you are' : 'cannot be reached';
    const text = `The identity provider ${what}. Backups go on. The log of ledgerhold serve has the reason.`;
    return showRefusal(c, name === 'SignInRefused' ? 403 : 502, text);
  });

  return {
    routes,
    findSession: (c) => sessions.find(getToken(c)),
    refuseStranger: (c) =>
      refuse(
        c,
        401,
        'you are not signed in',
        isSignedOut(c) ? SESSION_REMAINS : 'Sign in with your organisation’s account.',
        'SignInRequired',
      ),
    signOut(c) {
      logProgress(ctx, `console: ${sessions.find(getToken(c))?.person?.name} signed out`);
      setToken(c, `${SIGNED_OUT}.${ctx.clock.now().getTime()}`);
    },
  };
}
