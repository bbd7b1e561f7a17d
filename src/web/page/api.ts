import { signal } from '@preact/signals';
import type { ProblemJson, Snapshot, ViewData, ViewName } from '../../features/console/contract.ts';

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
  remedy: 'Check that `ledgerhold console` is still running, and your tunnel if you use one.',
};

export const toProblem = (error: unknown): ProblemJson => (error instanceof RequestFailed ? error.problem : NO_ANSWER);

export async function callApi<Answer>(method: string, path: string, body?: unknown): Promise<Answer> {
  const response = await fetch(`/api/${path}`, {
    method,
    headers: { authorization: `Bearer ${localStorage.getItem(TOKEN_KEY)}`, 'content-type': 'application/json' },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });
  const answer: unknown = await response.json();
  if (response.ok) return answer as Answer;
  const { error } = answer as { error: ProblemJson };
  if (response.status === 401 && path !== 'session') signedOut.value ??= error;
  throw new RequestFailed(error);
}

export type Query = Readonly<Record<string, string | number | undefined>>;

export function formatViewPath(name: ViewName, query: Query = {}): string {
  const given = Object.entries(query).flatMap(([key, value]) => (value === undefined ? [] : [[key, String(value)]]));
  return `views/${name}?${new URLSearchParams(given)}`;
}

export const fetchView = <Name extends ViewName>(name: Name, query?: Query): Promise<Snapshot<ViewData<Name>>> =>
  callApi('GET', formatViewPath(name, query));

/** Exchanges the code of a sign-in link, and takes it out of the address and the history. */
export async function signInIfLinked(): Promise<void> {
  const [, code] = /^#code=(.*)$/.exec(location.hash) ?? [];
  if (code === undefined) return;
  history.replaceState(null, '', '/');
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

export function saveFile({ name, text }: { readonly name: string; readonly text: string }): void {
  const href = URL.createObjectURL(new Blob([text], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
