import { signal } from '@preact/signals';
import type { CachedView, ProblemJson, ViewData, ViewName } from '#features/console/contract.ts';

const TOKEN_KEY = 'ledgerhold.token';

/** Why the user must sign in. Undefined while the session works. */
export const signedOut = signal<ProblemJson | undefined>(undefined);

export class RequestFailed extends Error {
  readonly problem: ProblemJson;
  constructor(problem: ProblemJson) {
    super(problem.message);
    this.problem = problem;
  }
}

const NO_ANSWER: ProblemJson = {
  name: 'NoAnswer',
  message: 'the console does not answer',
  remedy: 'Check that Ledgerhold is still running, and the tunnel or proxy in front of it.',
};

export const toProblem = (error: unknown): ProblemJson => (error instanceof RequestFailed ? error.problem : NO_ANSWER);

/** The console may be below a path, so addresses start where the script is. */
export const toUrl = (path: string): string => new URL(path, import.meta.url).href;

async function request(
  method: string,
  path: string,
  body?: unknown,
  signal: AbortSignal | null = null,
): Promise<Response> {
  // A shared console has a cookie instead.
  const token = localStorage.getItem(TOKEN_KEY);
  const response = await fetch(toUrl(`api/${path}`), {
    method,
    signal,
    headers: { ...(token !== null && { authorization: `Bearer ${token}` }), 'content-type': 'application/json' },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });
  if (response.ok) return response;
  const { error = NO_ANSWER } = (await response.json()) as { error?: ProblemJson };
  // A request may have left before the user signed in again.
  const isAboutSession = token === localStorage.getItem(TOKEN_KEY) && !(method === 'POST' && path === 'session');
  if (response.status === 401 && isAboutSession) signedOut.value ??= error;
  throw new RequestFailed(error);
}

export const callApi = async <Answer>(method: string, path: string, body?: unknown): Promise<Answer> =>
  (await request(method, path, body)).json() as Promise<Answer>;

export const readApi = async <Answer>(path: string, signal: AbortSignal): Promise<Answer> =>
  (await request('GET', path, undefined, signal)).json() as Promise<Answer>;

export type Query = Readonly<Record<string, string | number | undefined>>;

export function formatViewPath(name: ViewName, query: Query = {}): string {
  const given = Object.entries(query).flatMap(([key, value]) => (value === undefined ? [] : [[key, String(value)]]));
  return `views/${name}?${new URLSearchParams(given)}`;
}

export const fetchView = <Name extends ViewName>(name: Name, query?: Query): Promise<CachedView<ViewData<Name>>> =>
  callApi('GET', formatViewPath(name, query));

/** Exchanges the code of a sign-in link, and takes it out of the address and the history. */
export async function signInIfLinked(): Promise<void> {
  const [, code] = /^#code=(.*)$/.exec(location.hash) ?? [];
  if (code === undefined) return;
  history.replaceState(null, '', location.pathname);
  try {
    localStorage.setItem(TOKEN_KEY, (await callApi<{ token: string }>('POST', 'session', { code })).token);
    signedOut.value = undefined;
  } catch (error) {
    // This browser may have used the link itself, and still have its session.
    await callApi('GET', 'state').catch(() => {
      signedOut.value = toProblem(error);
    });
  }
}

/** Rejects if the server has not ended the session. */
export async function signOut(): Promise<void> {
  await callApi('DELETE', 'session');
  localStorage.removeItem(TOKEN_KEY);
  location.reload();
}

export async function downloadChainFile(node: string, seq: number, name: string): Promise<void> {
  const response = await request('GET', `chain-file?${new URLSearchParams({ node, seq: String(seq), name })}`);
  const text = await response.blob().catch(() => {
    const remedy = 'Try again. If it breaks off again, the file may be damaged: verify the chain.';
    throw new RequestFailed({ name: 'DownloadFailed', message: `the download of ${name} broke off`, remedy });
  });
  saveFile({ name, text });
}

export function saveFile({ name, text }: { readonly name: string; readonly text: string | Blob }): void {
  const href = URL.createObjectURL(new Blob([text], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
