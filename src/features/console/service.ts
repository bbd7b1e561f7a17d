import type * as z from 'zod';
import { defineError } from '../../core/errors.ts';
import { type Cache, createCache } from '../../io/async/cache.ts';
import type { BaseContext } from '../shared/context.ts';
import { describeError } from '../shared/describe-error.ts';
import { UsageError } from '../shared/usage-error.ts';
import {
  Action,
  ConsoleState,
  type ConsoleStateJson,
  type JobJson,
  type ProblemJson,
  type Snapshot,
  VIEWS,
  type ViewData,
  type ViewName,
  type ViewQuery,
} from './contract.ts';
import { createJobRunner, type Task } from './jobs.ts';
import { redactJson } from './redact.ts';

/** What the web server offers. Requests are untrusted. Results fit their schema, and have no credentials. */
export interface ConsoleService {
  readState(): Promise<ConsoleStateJson>;
  readView(name: string, query: unknown): Promise<Snapshot<unknown>>;
  /** Throws `ActionNotAllowed` or `UsageError`. */
  startAction(request: unknown): JobJson;
  /** Begins to read the first view, while the user is still opening the link. */
  preload(): void;
  /** Makes the next requests read everything again. */
  refresh(): void;
  describeProblem(error: unknown): ProblemJson;
  /** Resolves when no action is running. They stop when the context's signal aborts. */
  waitUntilIdle(): Promise<void>;
}

export interface ConsoleOptions {
  readonly allowActions: boolean;
}

/** What a console shows and does: a vault for its operator, or the members' API for a member. */
export interface ConsoleSource {
  readonly secrets: readonly string[];
  readState(): Promise<Omit<ConsoleStateJson, 'now' | 'actions' | 'jobs'>>;
  /** Changes when the views must be read again at once. Rejects if the source is unreachable. */
  readVersion(): Promise<string>;
  /** How long a view is reused while the version is the same. */
  readonly maxAgeMs: number;
  readonly firstView: ViewName;
  readonly views: { readonly [Name in ViewName]?: (query: ViewQuery<Name>) => Promise<ViewData<Name>> };
  readonly actions: { readonly [Kind in Action['kind']]?: (action: Extract<Action, { kind: Kind }>) => Task };
}

export const ActionNotAllowed = defineError('ActionNotAllowed', 'refused');

const MAX_CACHED_RESULTS = 200;
/** For this long after its maximum age, a result is served while it is read again. */
export const GRACE_MS = 10_000;
/** The page turns a result grey this long after its maximum age. */
const STALE_AFTER_MS = 30_000;

export function createConsoleService(
  { clock }: BaseContext,
  { allowActions }: ConsoleOptions,
  createSource: (cache: Cache) => ConsoleSource,
): ConsoleService {
  // All polls and browsers share the results, so that the vault is read no more often with many of them.
  const cache = createCache(clock, MAX_CACHED_RESULTS);
  const source = createSource(cache);
  const jobs = createJobRunner(cache.clear);
  const redact = <Value>(value: Value) => redactJson(value, source.secrets);
  const actions = allowActions ? Object.keys(source.actions) : [];
  const service: ConsoleService = {
    async readState() {
      // First the jobs: the state of a finished one must already show its effect.
      const listed = jobs.list();
      const state = await source.readState();
      return redact(ConsoleState.parse({ ...state, now: clock.now().toISOString(), actions, jobs: listed }));
    },
    async readView(name, request) {
      if (!Object.hasOwn(source.views, name))
        throw new UsageError('this console has no such view', 'Choose one from the menu.');
      const view = name as ViewName;
      const query = parseRequest(VIEWS[view].query, request);
      const read = source.views[view] as (query: unknown) => Promise<unknown>;
      const options = { version: await source.readVersion(), maxAgeMs: source.maxAgeMs, graceMs: GRACE_MS };
      return cache.read(`${view} ${JSON.stringify(query)}`, options, async () => {
        const readAt = clock.now().toISOString();
        const data = redact(VIEWS[view].data.parse(await read(query)));
        const staleAt = new Date(clock.now().getTime() + source.maxAgeMs + STALE_AFTER_MS).toISOString();
        return { data, readAt, staleAt };
      });
    },
    startAction(request) {
      if (!allowActions)
        throw new ActionNotAllowed('this console is read-only', 'Start it again with --allow-actions.');
      const action = parseRequest(Action, request);
      const createTask = source.actions[action.kind] as ((action: Action) => Task) | undefined;
      if (createTask === undefined) {
        const remedy = 'An operator’s actions need the config; verifying needs --public-key or the config.';
        throw new ActionNotAllowed(`this console cannot run the action ${action.kind}`, remedy);
      }
      return redact(jobs.start(action, createTask(action)));
    },
    // The page meets a failure itself.
    preload: () => void service.readView(source.firstView, {}).catch(() => {}),
    refresh: cache.clear,
    describeProblem: (error) => redact(toProblem(error)),
    waitUntilIdle: jobs.waitUntilIdle,
  };
  return service;
}

export function toProblem(error: unknown): ProblemJson {
  const { name, message, remedy } = describeError(error);
  return { name, message, remedy };
}

function parseRequest<Schema extends z.ZodType>(schema: Schema, request: unknown): z.infer<Schema> {
  const parsed = schema.safeParse(request);
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  const field = issue?.path.length ? String(issue.path.at(-1)) : 'the request';
  throw new UsageError(`${field} is not valid: ${issue?.message}`, 'Correct it and try again.');
}
