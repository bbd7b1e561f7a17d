import { randomUUID } from 'node:crypto';
import type * as z from 'zod';
import { defineError } from '#core/errors.ts';
import { type Cache, createCache } from '#io/async/cache.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { BaseContext } from '../shared/context.ts';
import { describeError } from '../shared/errors/describe-error.ts';
import { UsageError } from '../shared/usage-error.ts';
import {
  Action,
  type CachedView,
  ChainFileQuery,
  COSTLY_VIEWS,
  ConsoleState,
  type ConsoleStateJson,
  type JobJson,
  type PersonJson,
  type ProblemJson,
  VIEWS,
  type ViewData,
  type ViewName,
  type ViewQuery,
} from './contract.ts';
import { createJobRunner, type JobRequest } from './jobs.ts';
import { redactJson } from './redact.ts';

/**
 * What the web server offers. Requests are untrusted. Results fit their schema, and have no credentials. `person` is
 * absent for whoever has started the console. What a viewer may not do throws `ActionNotAllowed`.
 */
export interface ConsoleService {
  readState(person?: PersonJson): Promise<ConsoleStateJson>;
  readView(name: string, query: unknown): Promise<CachedView<unknown>>;
  startAction(request: unknown, person?: PersonJson): JobJson;
  openChainFile(query: unknown, person?: PersonJson): Promise<OpenFile>;
  /** Begins to read the first view, while the user is still opening the link. */
  preload(): void;
  /** Makes the next requests read everything again. */
  refresh(person?: PersonJson): void;
  describeProblem(error: unknown): ProblemJson;
  /** Resolves when no action is running. They stop when the context's signal aborts. */
  waitUntilIdle(): Promise<void>;
}

export interface OpenFile {
  readonly name: string;
  readonly size: number;
  /** Throws before its last bytes if the file is damaged. */
  readonly body: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

export interface ConsoleOptions {
  readonly allowActions: boolean;
}

/** What a console shows and does: a vault for its operator, or the members' API for a member. */
export interface ConsoleSource {
  readonly secrets: readonly string[];
  readState(): Promise<Omit<ConsoleStateJson, 'now' | 'version' | 'pollMs' | 'person' | 'actions' | 'jobs'>>;
  /** Changes when the views must be read again at once. Rejects if the source is unreachable. */
  readVersion(): Promise<string>;
  /** Makes the commands in a message fit for pasting. */
  readonly renderAdvice: (text: string) => string;
  /** How long a view is reused while the version is the same. */
  readonly maxAgeMs: number;
  readonly firstView: ViewName;
  readonly views: { readonly [Name in ViewName]?: (query: ViewQuery<Name>) => Promise<ViewData<Name>> };
  readonly openChainFile?: (query: ChainFileQuery) => Promise<OpenFile>;
  readonly actions: { readonly [Kind in Action['kind']]?: (action: Extract<Action, { kind: Kind }>) => JobRequest };
}

export const ActionNotAllowed = defineError('ActionNotAllowed', 'refused');

/** How often a page polls. A reading is reused for as long, so that many pages cost no more requests than one. */
export const POLL_MS = { idle: 5000, run: 2000, action: 700 };

/** What a source gets from its service. */
export interface SourceTools {
  readonly cache: Cache;
  readonly getPollMs: (nodes: ConsoleStateJson['nodes']) => number;
}

const MAX_CACHED_RESULTS = 200;
/** For this long after its maximum age, a result is served while it is read again. */
export const GRACE_MS = 10_000;
/** The page turns a result grey this long after its maximum age. */
const STALE_AFTER_MS = 30_000;

export function createConsoleService(
  ctx: BaseContext,
  { allowActions }: ConsoleOptions,
  createSource: (tools: SourceTools) => ConsoleSource,
): ConsoleService {
  const { clock } = ctx;
  // All polls and browsers share the results, so that the vault is read no more often with many of them.
  const cache = createCache(clock, MAX_CACHED_RESULTS);
  let generation = randomUUID();
  const forgetResults = (): void => {
    cache.clear();
    generation = randomUUID();
  };
  const jobs = createJobRunner(ctx, forgetResults);
  const getPollMs: SourceTools['getPollMs'] = (nodes) => {
    if (nodes.some(({ run }) => run !== null)) return POLL_MS.run;
    return jobs.list().some(({ outcome }) => outcome === null) ? POLL_MS.action : POLL_MS.idle;
  };
  const source = createSource({ cache, getPollMs });
  const redact = <Value>(value: Value) => redactJson(value, source.secrets);
  const withAdvice = (job: JobJson): JobJson => ({
    ...job,
    outcome: job.outcome && { ...job.outcome, details: job.outcome.details.map(source.renderAdvice) },
  });
  const service: ConsoleService = {
    async readState(person) {
      // First the jobs: the state of a finished one must already show its effect.
      const listed = jobs.list().map(withAdvice);
      const stateGeneration = generation;
      // The state, or a view, says why the source is unreachable.
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the page only reads its views again
      const [state, sourceVersion] = await Promise.all([source.readState(), source.readVersion().catch(() => null)]);
      const version = sha256(Buffer.from(JSON.stringify([stateGeneration, sourceVersion])));
      const actions = allowActions && person?.role !== 'viewer' ? Object.keys(source.actions) : [];
      const timing = { now: clock.now().toISOString(), version, pollMs: getPollMs(state.nodes) };
      return redact(ConsoleState.parse({ ...state, ...timing, person: person ?? null, actions, jobs: listed }));
    },
    async readView(name, request) {
      if (!Object.hasOwn(source.views, name))
        throw new UsageError('this console has no such view', 'Choose one from the menu.');
      const view = name as ViewName;
      const query = parseRequest(VIEWS[view].query, request);
      const read = source.views[view] as (query: unknown) => Promise<unknown>;
      const { maxAgeMs } = source;
      const options = { version: await source.readVersion(), maxAgeMs, graceMs: GRACE_MS, failureMs: POLL_MS.idle };
      return cache.read(`${view} ${JSON.stringify(query)}`, options, async () => {
        const readAt = clock.now().toISOString();
        const data = redact(VIEWS[view].data.parse(await read(query)));
        const staleAt = new Date(clock.now().getTime() + maxAgeMs + STALE_AFTER_MS).toISOString();
        return { data, readAt, staleAt: COSTLY_VIEWS.includes(view) ? null : staleAt };
      });
    },
    startAction(request, person) {
      assertNotViewer(person);
      if (!allowActions)
        throw new ActionNotAllowed('this console is read-only', 'Start it again with --allow-actions.');
      const action = parseRequest(Action, request);
      const createTask = source.actions[action.kind] as ((action: Action) => JobRequest) | undefined;
      if (createTask === undefined) {
        const remedy = 'An operator’s actions need the config; verifying needs --public-key or the config.';
        throw new ActionNotAllowed(`this console cannot run the action ${action.kind}`, remedy);
      }
      return redact(jobs.start(action, createTask(action), person?.name ?? null));
    },
    async openChainFile(request, person) {
      assertNotViewer(person);
      if (source.openChainFile === undefined)
        throw new UsageError('this console has no files', 'Read them from your bucket.');
      const file = await source.openChainFile(parseRequest(ChainFileQuery, request));
      if (person !== undefined)
        ctx.report({ type: 'progress', message: `console: ${person.name}: Download ${file.name}` });
      return file;
    },
    // The page meets a failure itself.
    preload: () => void service.readView(source.firstView, {}).catch(() => {}),
    refresh(person) {
      assertNotViewer(person);
      forgetResults();
    },
    describeProblem(error) {
      const problem = toProblem(error);
      return redact({ ...problem, remedy: source.renderAdvice(problem.remedy) });
    },
    waitUntilIdle: jobs.waitUntilIdle,
  };
  return service;
}

function assertNotViewer(person: PersonJson | undefined): void {
  if (person?.role === 'viewer') throw new ActionNotAllowed('a viewer cannot do this', 'Ask an operator.');
}

export function toProblem(error: unknown): ProblemJson {
  const { name, message, remedy } = describeError(error);
  return { name, message, remedy };
}

/** What the page calls the fields that a person fills in. */
const FIELD_LABELS: ReadonlyMap<string, string> = new Map([
  ['member', 'the member’s name'],
  ['bucket', 'the bucket’s name'],
  ['region', 'the Region'],
  ['kmsKey', 'the KMS key'],
  ['reason', 'the reason'],
  ['seq', 'the backup’s number'],
  ['from', 'the date “From”'],
  ['to', 'the date “To”'],
]);

function parseRequest<Schema extends z.ZodType>(schema: Schema, request: unknown): z.infer<Schema> {
  const parsed = schema.safeParse(request, {
    error: (issue) => (issue.code === 'invalid_type' && issue.expected === 'number' ? 'write a number' : undefined),
  });
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  const field = issue?.path.length ? String(issue.path.at(-1)) : 'the request';
  throw new UsageError(
    `${FIELD_LABELS.get(field) ?? field} is not valid: ${issue?.message}`,
    'Correct it and try again.',
  );
}
