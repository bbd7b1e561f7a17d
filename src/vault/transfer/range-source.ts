import { addAbortSignal, Readable } from 'node:stream';
import type { RangeFallback } from './range-fallback.ts';

/** Bytes `from` (included) to `to` (not included). `to` may be beyond the object's end, or infinite. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

/** A request for this span has no Range header. */
export const WHOLE_OBJECT: Span = { from: 0, to: Infinity };

export const isWholeObject = ({ from, to }: Span): boolean => from === 0 && to === Infinity;

export interface RangeRequest extends Span {
  /** The version of the first response. The store is asked to refuse the request if the object has another. */
  readonly version: string | undefined;
  /** Ends the request and its body. */
  readonly signal: AbortSignal;
}

export interface RangeResponse {
  readonly body: AsyncIterable<Uint8Array>;
  /** The HTTP status and headers, which show whether the store has sent the range or the whole object. */
  readonly status?: number | undefined;
  readonly contentRange?: string | undefined;
  readonly contentLength?: number | undefined;
  /** The ETag, or Google's generation. */
  readonly version?: string | undefined;
}

/** One object in a bucket. */
export interface RangeSource {
  /** The vault's URL, which ends with a slash. */
  readonly url: string;
  readonly key: string;
  /** Absent if only a response will tell. */
  readonly size?: number;
  /** Shared by all objects of the store. */
  readonly fallback?: RangeFallback;
  /** Whether the credentials may expire at any moment. A response that has begun outlasts them. */
  readonly mayCredentialsExpire?: (() => boolean) | undefined;
  /** Sends one request, and repeats it during an outage. `past-end`: the object ends before the range starts. */
  open(request: RangeRequest): Promise<RangeResponse | 'past-end' | 'replaced'>;
  /** Whether this error of a body means that its bytes were wrong. By default, it means that the connection broke. */
  isCorruption?(error: unknown): boolean;
}

/** Closes the connection of a response when `signal` aborts, even if nobody reads the body, or a read is stalled. */
export function destroyOnAbort(body: AsyncIterable<Uint8Array>, signal: AbortSignal): AsyncIterable<Uint8Array> {
  // A reader gets the error from the iterator.
  if (body instanceof Readable) addAbortSignal(signal, body).on('error', () => {});
  return body;
}

/** Where a response's body lies in its object. */
export interface BodyPosition {
  readonly start: number;
  /** Not included. Infinite if no header shows it. */
  readonly end: number;
  readonly objectSize: number | undefined;
  /** The store has ignored the range, or none was asked for. */
  readonly isWholeObject: boolean;
}

const PARTIAL_CONTENT = 206;

export function locateBody({ status, contentRange, contentLength }: RangeResponse, asked: Span): BodyPosition {
  if (contentRange === undefined && status !== PARTIAL_CONTENT)
    return { start: 0, end: Infinity, objectSize: contentLength, isWholeObject: true };

  const [, start = asked.from, last = Infinity, size] =
    /^bytes (\d+)-(\d+)?[^/]*\/(\d+)?/.exec(contentRange ?? '') ?? [];
  const objectSize = size === undefined ? undefined : Number(size);
  return { start: Number(start), end: Number(last) + 1, objectSize, isWholeObject: false };
}
