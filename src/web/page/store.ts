import { computed, type Signal, signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type {
  ActionJson,
  CachedView,
  ConsoleStateJson,
  JobJson,
  ProblemJson,
  ViewData,
  ViewName,
} from '../../features/console/contract.ts';
import { callApi, formatViewPath, type Query, signedOut, toProblem } from './api.ts';

const RETRY_MS = 5000;
/** Without an answer for this long, what the page shows counts as stale. */
const MAX_SILENCE_MS = 30_000;

/** The newest answer, and the problem of a later request. Both are absent while the first one is loading. */
export interface Resource<Data> {
  readonly value?: Data | undefined;
  readonly problem?: ProblemJson | undefined;
}

type ShownJob = Partial<JobJson> & Pick<JobJson, 'id' | 'title' | 'progress' | 'outcome'>;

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

let clockOffset = 0;
let timer: number | undefined;
let newestPoll = 0;
let lastLocalId = 0;
const views = new Map<string, Signal<Resource<CachedView<unknown>>>>();
const polledPaths = new Set<{ readonly path: string }>();
const loading = new Map<string, Promise<void>>();

function getView(path: string): Signal<Resource<CachedView<unknown>>> {
  const view = views.get(path) ?? signal({});
  views.set(path, view);
  return view;
}

/** Keeps the previous answer if the request fails. */
const fetchResource = <Data>(path: string, previous: Signal<Resource<Data>>): Promise<Resource<Data>> =>
  callApi<Data>('GET', path).then(
    (value) => ({ value }),
    (error: unknown) => ({ value: previous.peek().value, problem: toProblem(error) }),
  );

function loadView(path: string): Promise<void> {
  const view = getView(path);
  const request =
    loading.get(path) ??
    fetchResource(path, view).then((resource) => {
      loading.delete(path);
      view.value = resource;
    });
  loading.set(path, request);
  return request;
}

/** Loads a view before it is opened. */
export const prefetchView = (name: ViewName, query?: Query): Promise<void> => loadView(formatViewPath(name, query));

/** Returns a view's data, and keeps it current while the component is shown. */
export function useView<Name extends ViewName>(
  name: Name,
  query?: Query,
  { isPolled = true } = {},
): Resource<CachedView<ViewData<Name>>> {
  const path = formatViewPath(name, query);
  useEffect(() => {
    const subscription = { path };
    if (isPolled) polledPaths.add(subscription);
    void loadView(path);
    return () => void polledPaths.delete(subscription);
  }, [path, isPolled]);
  return getView(path).value as Resource<CachedView<ViewData<Name>>>;
}

/** Reads the state and the shown views now, and again after a while. A hidden tab costs no requests. */
export async function poll(): Promise<void> {
  clearTimeout(timer);
  if (signedOut.value !== undefined) return;
  newestPoll += 1;
  const thisPoll = newestPoll;
  const resource = await fetchResource('state', state);
  if (thisPoll !== newestPoll) return;
  const { jobs = [], pollMs = RETRY_MS } = resource.value ?? {};
  if (resource.problem === undefined && resource.value !== undefined) {
    clockOffset = Date.parse(resource.value.now) - Date.now();
    now.value = Date.now() + clockOffset;
  }
  state.value = resource;
  const shown = shownJobs.peek();
  shownJobs.value = [
    ...shown.map((job) => jobs.find(({ id }) => id === job.id) ?? job),
    ...jobs.filter((job) => job.outcome === null && !shown.some(({ id }) => id === job.id)),
  ];
  for (const { path } of polledPaths) void loadView(path);
  if (!document.hidden) timer = setTimeout(() => void poll(), pollMs);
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
  await poll();
}

function showJob(job: ShownJob): void {
  // A success needs no attention once the user has moved on.
  shownJobs.value = [...shownJobs.value.filter(({ id, outcome }) => id !== job.id && outcome?.severity !== 'ok'), job];
}

/** Shows a failed request among the results of actions. */
export function showFailure(title: string, error: unknown): void {
  const { message, remedy } = toProblem(error);
  lastLocalId -= 1;
  showJob({ id: lastLocalId, title, progress: null, outcome: { severity: 'fail', message, details: [remedy] } });
}

export async function startAction(action: ActionJson, title: string): Promise<void> {
  await callApi<JobJson>('POST', 'actions', action).then(showJob, (error: unknown) => showFailure(title, error));
  await poll();
}

export const isViewer = (): boolean => state.value.value?.person?.role === 'viewer';

export const isAllowed = (kind: ActionJson['kind']): boolean => state.value.value?.actions.includes(kind) === true;

export const isRunning = (action: ActionJson): boolean =>
  shownJobs.value.some(
    (job) =>
      job.outcome === null &&
      Object.entries(action).every(([key, value]) => (job.action as Record<string, unknown>)[key] === value),
  );
