import { getErrorMessage } from '#core/errors.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { awaitEachAnswer, trackOutage } from '#io/async/outages.ts';
import { mayBeRefusedForm, REQUEST_FORMS, type RequestForm } from './range-fallback.ts';
import {
  type BodyPosition,
  isWholeObject,
  locateBody,
  type RangeSource,
  type Span,
  WHOLE_OBJECT,
} from './range-source.ts';
import { startStallTimer } from './stall-timer.ts';

/** A connection that sends no byte for this long counts as broken. */
const STALL_SECONDS = 60;
/** This many attempts without a new byte are an outage. */
const MAX_STALLED_ATTEMPTS = 3;

/** Reads spans of one version of an object, each on one connection. */
export interface ObjectReader {
  /** Infinite until a response has shown it. */
  getSize(): number;
  /** Whether the store has answered a request with the whole object. */
  ignoresRanges(): boolean;
  /** Does not resume. May end before the span does, and yields nothing if the store ignores the range. */
  readOnce(span: Span, signal: AbortSignal): AsyncIterable<Uint8Array>;
  /**
   * Yields all existing bytes of a span, and resumes where a connection broke. If the store refuses or ignores the
   * range, continues up to `limit`, because each further request would download the object's start again.
   */
  readFully(span: Span, limit: number): AsyncIterable<Uint8Array>;
}

/** The source, and what its responses have shown. */
interface ObjectState {
  readonly source: RangeSource;
  size: number;
  version: string | undefined;
  ignoresRanges: boolean;
  form: RequestForm;
}

interface OpenBody extends BodyPosition {
  readonly body: AsyncIterable<Uint8Array>;
  readonly abort: () => void;
}

export function createObjectReader(source: RangeSource): ObjectReader {
  const object: ObjectState = {
    source,
    size: source.size ?? Infinity,
    version: undefined,
    ignoresRanges: false,
    form: source.fallback?.getForm() ?? 'range of a version',
  };

  return {
    getSize: () => object.size,
    ignoresRanges: () => object.ignoresRanges,
    async *readOnce(span, signal) {
      const forms = listDistinctForms(object, span).filter((form) => form !== 'whole object');
      const opened = await openBodyInAnyForm(object, span, forms, signal);
      if (opened === undefined) return;

      if (opened.isWholeObject) opened.abort();
      else yield* receiveSpan(object, opened, span);
    },
    readFully: (span, limit) => readFully(object, span, limit),
  };
}

async function* readFully(object: ObjectState, span: Span, limit: number): AsyncGenerator<Uint8Array> {
  const { source } = object;
  const outage = trackOutage(source.url);
  let { from, to } = span;
  let cause: unknown;

  for (let stalledAttempts = 0; from < Math.min(to, object.size); stalledAttempts += 1) {
    if (stalledAttempts >= MAX_STALLED_ATTEMPTS) await outage.waitOrThrow(createIncompleteReadError(source, cause));

    const opened = await openBodyInAnyForm(object, { from, to }, listDistinctForms(object, { from, to }));
    if (opened === undefined) return;
    if (opened.isWholeObject) to = limit;

    try {
      for await (const chunk of receiveSpan(object, opened, { from, to })) {
        outage.noteProgress();
        from += chunk.length;
        stalledAttempts = 0;
        yield chunk;
      }
    } catch (error) {
      const hasPassedOnWrongBytes = from > span.from && source.isCorruption?.(error) === true;
      if (hasPassedOnWrongBytes) throw createIncompleteReadError(source, error);
      cause = error;
    }
  }
}

/** Like `openBody`, with ever simpler requests. If the store refuses them all, rejects with the first refusal. */
async function openBodyInAnyForm(
  object: ObjectState,
  span: Span,
  forms: readonly RequestForm[],
  stop?: AbortSignal,
): Promise<OpenBody | undefined> {
  let refusal: Error | undefined;

  for (const form of forms) {
    try {
      const opened = await openBody(object, span, form, stop);
      if (refusal !== undefined) keepForm(object, form);
      return opened;
    } catch (error) {
      if (!(error instanceof WrongRange || mayBeRefusedForm(error))) throw error;
      refusal ??= error as Error;
    }
  }
  if (refusal !== undefined) throw refusal;
  return undefined;
}

function keepForm(object: ObjectState, form: RequestForm): void {
  // A range that was read ahead may arrive after the fallback to the whole object.
  if (object.form === 'whole object') return;

  object.form = form;
  object.source.fallback?.remember(form);
}

function listDistinctForms({ form, version }: ObjectState, span: Span): readonly RequestForm[] {
  if (version !== undefined) return REQUEST_FORMS.slice(REQUEST_FORMS.indexOf(form));
  return form === 'whole object' || isWholeObject(span) ? [form] : [form, 'whole object'];
}

/** Resolves to undefined if the object ends before the span starts. */
async function openBody(
  object: ObjectState,
  span: Span,
  form: RequestForm,
  stop?: AbortSignal,
): Promise<OpenBody | undefined> {
  const { source, size, version } = object;
  const request = new AbortController();
  const abort = (): void => request.abort();
  stop?.addEventListener('abort', abort, { once: true });

  const asked = form === 'whole object' ? WHOLE_OBJECT : span;
  const condition = form === 'range of a version' ? version : undefined;
  const response = await source.open({ ...asked, version: condition, signal: request.signal });
  if (response === 'past-end' && size === Infinity) {
    object.size = span.from;
    return undefined;
  }
  if (typeof response === 'string') throw createReplacedError(source);

  // A store may ignore the condition on the version, too.
  const position = locateBody(response, asked);
  const hasOtherVersion = version !== undefined && (response.version ?? version) !== version;
  const hasOtherSize = size !== Infinity && (position.objectSize ?? size) !== size;
  const isReplaced = hasOtherVersion || hasOtherSize;
  const isWrongRange = position.start > asked.from || position.end <= span.from;
  if (isReplaced || isWrongRange) {
    abort();
    throw isReplaced ? createReplacedError(source) : new WrongRange(source, span.from, position.start);
  }

  object.version ??= response.version;
  object.size = position.objectSize ?? size;
  object.ignoresRanges ||= position.isWholeObject;
  return { ...position, body: response.body, abort };
}

/** Yields the bytes of a body that lie in the span. Reads a body that fits to its end, which keeps the connection. */
async function* receiveSpan(object: ObjectState, opened: OpenBody, { from, to }: Span): AsyncGenerator<Uint8Array> {
  let at = opened.start;
  let hasEnded = false;

  try {
    for await (const chunk of startStallTimer(STALL_SECONDS).receive(awaitEachAnswer(opened.body))) {
      const wanted = chunk.subarray(Math.max(0, from - at), to - at);
      at += chunk.length;
      if (wanted.length > 0) yield wanted;
      if (at > to) return;
    }

    hasEnded = true;
    // If no header gives the size, a short body marks the object's end.
    if (object.size === Infinity && at < to) object.size = at;
  } finally {
    if (!hasEnded) opened.abort();
  }
}

type ObjectName = Pick<RangeSource, 'url' | 'key'>;

export const createIncompleteReadError = ({ url, key }: ObjectName, cause: unknown): VaultUnavailable =>
  new VaultUnavailable(
    `${url}${key} did not arrive completely: ${cause === undefined ? 'its stream ended early' : getErrorMessage(cause)}`,
    'Check the network and the memory of this machine; then run again.',
    { cause },
  );

const createReplacedError = ({ url, key }: ObjectName): VaultUnavailable =>
  new VaultUnavailable(
    `${url}${key} was replaced while it was being read`,
    'Find out who else writes to this bucket, and check the backups with `ledgerhold verify --all`; then run again.',
  );

class WrongRange extends VaultUnavailable {
  constructor({ url, key }: ObjectName, asked: number, sent: number) {
    super(
      `${url}${key} was requested from byte ${asked}, but the server sent it from byte ${sent}`,
      'Check how the server, and any proxy in front of it, handle the Range header; then run again.',
    );
  }
}
