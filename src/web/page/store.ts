import { computed, type Signal, signal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import type {
  ActionJson,
  CachedView,
  ConsoleStateJson,
  JobJson,
  OutcomeJson,
  ProblemJson,
  ViewData,
  ViewName,
} from '#features/console/contract.ts';
import { callApi, formatViewPath, type Query, readApi, signedOut, toProblem } from './api.ts';
import { isSuperseded, type ShownJob } from './shown-jobs.ts';

const RETRY_MS = 5000;
/** Without an answer for this long, what the page shows counts as stale. */
const MAX_SILENCE_MS = 30_000;

/** The newest answer, and the problem of a later request. Both are absent while the first one is loading. */
export interface Resource<Data> {
  readonly value?: Data | undefined;
  readonly problem?: ProblemJson | undefined;
}

export const state = signal<Resource<ConsoleStateJson>>({});
/** The server's time, so that a wrong clock in the browser does not change any age. */
export const now = signal(Date.now());
/** Whether the page no longer knows the current state. */
export const isOutOfTouch = computed(() => {
  const { value, problem } = state.value;
  if (value === undefined) return false;
  return (
    problem !== undefined || value.fault?.kind === 'unreachable' || now.value - Date.parse(value.now) > MAX_SILENCE_MS
  );
});
/** The jobs that this page has started or seen running, until the user dismisses them. */
export const shownJobs = signal<readonly ShownJob[]>([]);

/**
 * The one rule for freshness: a view is current if it was requested in the current epoch. A new epoch begins with
 * "Read again", and when the server's version changes.
 */
const epoch = signal({ number: 0, since: 0 });

/** A view has this long to be renewed before it turns grey, so that it does not flicker. */
const RENEWAL_MS = 2000;

export interface View<Data> extends Resource<CachedView<Data>> {
  /** Whether the value may no longer be true. */
  readonly isStale: boolean;
}

interface ViewEntry {
  readonly answer: Signal<Resource<CachedView<unknown>> & { readonly epoch?: number }>;
  /** The components that show it. */
  users: number;
  openedAt: number;
  loading?: { readonly done: Promise<void>; readonly request: AbortController } | undefined;
}

let clockOffset = 0;
let timer: number | undefined;
let newestPoll = 0;
let lastLocalId = 0;
const views = new Map<string, ViewEntry>();

function getEntry(path: string): ViewEntry {
  const entry = views.get(path) ?? { answer: signal({}), users: 0, openedAt: 0 };
  views.set(path, entry);
  return entry;
}

/** Keeps the previous answer if the request fails. */
const fetchResource = <Data>(path: string, previous: Resource<Data>, abort: AbortSignal): Promise<Resource<Data>> =>
  readApi<Data>(path, abort).then(
    (value) => ({ value }),
    (error: unknown) => ({ value: previous.value, problem: toProblem(error) }),
  );

function loadView(path: string): Promise<void> {
  const entry = getEntry(path);
  if (entry.loading !== undefined) return entry.loading.done;

  const request = new AbortController();
  const requestedIn = epoch.peek().number;
  const done = fetchResource(path, entry.answer.peek(), request.signal).then((resource) => {
    entry.loading = undefined;
    if (!request.signal.aborted) entry.answer.value = { ...resource, epoch: requestedIn };
    if (entry.users > 0 && requestedIn !== epoch.peek().number) void loadView(path);
  });
  entry.loading = { done, request };
  return done;
}

function renewViews(): void {
  for (const [path, { answer, users }] of views) {
    const { value, problem, epoch: answeredIn } = answer.peek();
    const isCurrent = answeredIn === epoch.peek().number && problem === undefined && value?.staleAt === null;
    if (users > 0 && !isCurrent) void loadView(path);
  }
}

function beginEpoch(): void {
  epoch.value = { number: epoch.peek().number + 1, since: now.peek() };
  // A request to a vault that hangs may never end.
  if (isOutOfTouch.peek()) for (const { loading } of views.values()) loading?.request.abort();
}

const getStaleTime = ({ readAt, staleAt }: CachedView<unknown>, maxAgeMs: number): number =>
  staleAt === null ? Date.parse(readAt) + maxAgeMs : Date.parse(staleAt);

/** Loads a view before it is opened. */
export const prefetchView = (name: ViewName, query?: Query): Promise<void> => loadView(formatViewPath(name, query));

/** Returns a view's data, and keeps it current while the component is shown. `maxAgeMs`: when a costly one turns grey. */
export function useView<Name extends ViewName>(name: Name, query?: Query, maxAgeMs = Infinity): View<ViewData<Name>> {
  const path = formatViewPath(name, query);
  const entry = getEntry(path);
  useEffect(() => {
    entry.users += 1;
    entry.openedAt = now.peek();
    void loadView(path);
    return () => void (entry.users -= 1);
  }, [path]);

  const { value, problem, epoch: answeredIn } = entry.answer.value;
  const expiresAt =
    value === undefined ? Infinity : Math.max(getStaleTime(value, maxAgeMs), entry.openedAt + RENEWAL_MS);
  const outdatedAt = answeredIn === epoch.value.number ? Infinity : epoch.value.since + RENEWAL_MS;
  // Only a change of this signal renders the component again, not every tick of the clock.
  const deadline = Math.min(expiresAt, outdatedAt);
  const isOverdue = useMemo(() => computed(() => now.value > deadline), [deadline]).value;
  const isStale = problem !== undefined || isOutOfTouch.value || isOverdue;
  return { value, problem, isStale } as View<ViewData<Name>>;
}

const LOST: OutcomeJson = {
  severity: 'warn',
  message: 'The console has been restarted, and no longer knows this action',
  details: ['The views show what it has done. If it is not finished, start it again.'],
};

function updateJobs(known: readonly JobJson[]): void {
  const shown = shownJobs.peek();
  shownJobs.value = [
    ...shown.map((job) => known.find(({ id }) => id === job.id) ?? { ...job, outcome: job.outcome ?? LOST }),
    ...known.filter((job) => job.outcome === null && !shown.some(({ id }) => id === job.id)),
  ];
}

/** Reads the state and the shown views now, and again after a while. A hidden tab costs no requests. */
export async function poll({ renewsAll = false } = {}): Promise<void> {
  clearTimeout(timer);
  if (signedOut.value !== undefined) return;
  newestPoll += 1;
  const thisPoll = newestPoll;
  const before = state.peek();
  const resource = await fetchResource('state', before, AbortSignal.timeout(MAX_SILENCE_MS));
  if (thisPoll !== newestPoll) return;

  const { value, problem } = resource;
  if (value !== undefined && problem === undefined) {
    clockOffset = Date.parse(value.now) - Date.now();
    now.value = Date.now() + clockOffset;
    updateJobs(value.jobs);
  }
  state.value = resource;
  if (renewsAll || value?.version !== before.value?.version) beginEpoch();
  renewViews();
  if (!document.hidden) timer = setTimeout(() => void poll(), value?.pollMs ?? RETRY_MS);
}

export function startPolling(): void {
  setInterval(() => {
    now.value = Date.now() + clockOffset;
  }, 1000);
  document.addEventListener('visibilitychange', () => void (document.hidden || poll()));
  void poll();
}

export async function refresh(): Promise<void> {
  if (!isViewer()) await callApi('POST', 'refresh').catch(() => {});
  await poll({ renewsAll: true });
}

function showJob(job: ShownJob): void {
  shownJobs.value = [...shownJobs.value.filter((shown) => !isSuperseded(shown, job)), job];
}

/** Shows a failed request among the results of actions. */
export function showFailure(title: string, error: unknown): void {
  const { message, remedy } = toProblem(error);
  lastLocalId += 1;
  showJob({
    id: `local-${lastLocalId}`,
    title,
    progress: null,
    outcome: { severity: 'fail', message, details: [remedy] },
  });
}

/** Resolves to false if the server has refused the action. */
export async function startAction(action: ActionJson, title: string): Promise<boolean> {
  try {
    showJob(await callApi<JobJson>('POST', 'actions', action));
    return true;
  } catch (error) {
    showFailure(title, error);
    return false;
  } finally {
    await poll();
  }
}

export const isViewer = (): boolean => state.value.value?.person?.role === 'viewer';

export const isAllowed = (kind: ActionJson['kind']): boolean => state.value.value?.actions.includes(kind) === true;

export const isRunning = (action: ActionJson): boolean =>
  shownJobs.value.some(
    (job) =>
      job.outcome === null &&
      Object.entries(action).every(([key, value]) => (job.action as Record<string, unknown>)[key] === value),
  );
