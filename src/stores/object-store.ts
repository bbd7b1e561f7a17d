import { randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import pLimit from 'p-limit';
import { defineError, dropFailure, getErrorMessage, LedgerholdError, readOrElse } from '#core/errors.ts';
import { normalizeServerUrl } from '#core/parsing/normalize-url.ts';
import { PASSED_KEY, TEST_PART_KEY } from '#core/storage/test-part.ts';
import {
  ColdObject,
  KeyTaken,
  NoSuchKey,
  type StoredObject,
  type Vault,
  VaultUnavailable,
  VaultUnfit,
} from '#core/vault.ts';
import { awaitAnswer, awaitEachAnswer, listErrorCodes, retryDuringOutage } from '#io/async/outages.ts';
import { getPushback } from '#io/async/pushback.ts';
import { hashStream } from '#io/crypto/hash-stream.ts';
import { GatewayAnswer } from '#io/http/store-answers.ts';
import { readSmallObject } from '#vault/access/get-small.ts';
import { assertValidKey, assertValidPrefix, isValidKey } from '#vault/layout/keys.ts';
import { withAbortSignal } from '#vault/transfer/blocks.ts';
import { createRangeFallback } from '#vault/transfer/range-fallback.ts';
import type { RangeRequest, RangeResponse, RangeSource } from '#vault/transfer/range-source.ts';
import { readInRanges } from '#vault/transfer/read-ranges.ts';
import { startStallTimer } from '#vault/transfer/stall-timer.ts';
import type { BucketSettings } from './address.ts';
import type { Store } from './kind.ts';
import { withResumedListings } from './resumed-reads.ts';

export interface Upload {
  readonly signal: AbortSignal;
  /** Makes one request of the upload with a time limit, and repeats it after an outage or a refused login. */
  readonly send: <T>(request: (signal: AbortSignal) => Promise<T>, stop?: AbortSignal) => Promise<T>;
}

/** The calls of a cloud's SDK that a vault needs. Keys are whole names in the bucket. Each rejects with the SDK's error. */
export interface ObjectClient {
  /** Creates an object with `writeId` in its metadata. Rejects if the key is taken. A body that throws leaves nothing. */
  create(key: string, body: Uint8Array | AsyncIterable<Uint8Array>, writeId: string, upload: Upload): Promise<void>;
  readWriteId(key: string): Promise<string | undefined>;
  /** Like `Store.testUpload`. Resolves to the size of the part. The cloud drops it after a week if the abort fails. */
  testUpload(key: string, fileBytes: number, upload: Upload): Promise<number>;
  /** Requests bytes that exist, or the whole object without a Range header. */
  read(key: string, request: RangeRequest): Promise<RangeResponse>;
  /** In byte order. May leave out the keys before `from`. */
  list(prefix: string, from: string, pageSize: number): AsyncIterable<StoredObject>;
  remove(key: string): Promise<void>;
  /** Lists one key under `prefix`, for the header Date of the answer. */
  readDateHeader(prefix: string): Promise<string | undefined>;
  /** Whether the bucket keeps the deleted objects under `prefix` for ever. */
  hasEndlessVersions(prefix: string): Promise<boolean>;
}

const SLOW_DOWN_REMEDY = 'Run again later: the store asked us to slow down, also at the last retry.';

/** Leaves time for a request's retries. */
const ANSWER_SECONDS = 120;
/** For a block of 16 MiB, so this allows 28 kB/s. */
const UPLOAD_SECONDS = 600;

export const SdkMissing = defineError('SdkMissing', 'usage', (name: string, options?: ErrorOptions) => [
  `this vault needs the package ${name}, which cannot be loaded`,
  `Install it beside Ledgerhold: \`npm install ${name}\`, with --global if Ledgerhold is installed so.`,
  options,
]);

/** Imports an optional peer dependency. The name is no literal, so that no bundle includes the package. */
export const importSdk = <Sdk>(name: string): Promise<Sdk> =>
  import(name).catch((cause: unknown) => Promise.reject(new SdkMissing(name, { cause })));

/** A vault over an SDK. `connect` runs at the first request. `remedy` says which access the vault needs. */
export function createObjectStore(
  bucketUrl: string,
  { prefix = '', endpoint }: BucketSettings,
  remedy: string,
  connect: () => Promise<ObjectClient>,
): Store {
  const folder = prefix.replace(/(?<=[^/])$/, '/');
  const url = `${bucketUrl}/${folder}`;
  const server = normalizeServerUrl(endpoint ?? '');
  const fallback = createRangeFallback();
  let client: ObjectClient | undefined;
  const getClient = async () => (client ??= await connect());
  const translate = (cause: unknown): unknown => {
    // The next request reads the credentials again: they may have been rotated.
    client = undefined;
    if (cause instanceof LedgerholdError) return cause;
    if (cause instanceof GatewayAnswer)
      return new VaultUnavailable(`in front of ${url}, ${cause.message}`, cause.remedy, { cause });
    const advice = getPushback(cause)?.kind === 'slow-down' ? SLOW_DOWN_REMEDY : remedy;
    return new VaultUnavailable(`${url} refused: ${getErrorMessage(cause).split('\n')[0]}`, advice, { cause });
  };
  const rejectTranslated = (error: unknown) => Promise.reject(translate(error));
  const call = <T>(request: (client: ObjectClient) => Promise<T>): Promise<T> =>
    awaitAnswer(startStallTimer(ANSWER_SECONDS).awaitAnswer(getClient().then(request))).catch(rejectTranslated);
  async function* stream<T>(
    request: (client: ObjectClient) => AsyncIterable<T> | Promise<AsyncIterable<T>>,
    mayRepeat = client !== undefined,
  ): AsyncGenerator<T> {
    let hasBegun = false;
    try {
      const items = await call(async (sdk) => request(sdk));
      for await (const item of awaitEachAnswer(startStallTimer(ANSWER_SECONDS).receive(items))) {
        hasBegun = true;
        yield item;
      }
    } catch (cause) {
      const error = translate(cause);
      if (hasBegun || !mayRepeat || !isRefusedLogin(error)) throw error;
      yield* stream(request, false);
    }
  }
  async function* list(start: string, after = '', pageSize = 1000): AsyncGenerator<StoredObject> {
    assertValidPrefix(start);
    for await (const object of stream((sdk) => sdk.list(folder + start, after && folder + after, pageSize))) {
      const key = object.key.slice(folder.length);
      if (key > after && isValidKey(key)) yield { ...object, key };
    }
  }
  /** By a listing, which tells a missing object from a missing bucket. */
  async function stat(key: string): Promise<StoredObject | undefined> {
    assertValidKey(key);
    for await (const first of list(key, '', 1)) return first.key === key ? first : undefined;
    return undefined;
  }
  /** After a lost response, the SDK's retry collides with our own object, so the stored write id decides. */
  async function create(
    key: string,
    body: Parameters<ObjectClient['create']>[1],
    signal: AbortSignal,
  ): Promise<boolean> {
    assertValidKey(key);
    const writeId = randomUUID();
    try {
      await getClient()
        .then((sdk) => sdk.create(folder + key, body, writeId, createUpload(url, signal)))
        .catch(rejectTranslated);
      return true;
    } catch (error) {
      signal.throwIfAborted();
      if ((await vault.stat(key)) === undefined) throw error;
      if ((await retryDuringOutage(url, () => call((sdk) => sdk.readWriteId(folder + key)))) === writeId) return true;
      if (isConflict((error as Error).cause)) return false;
      throw error;
    }
  }
  async function openRange(key: string, request: RangeRequest): ReturnType<RangeSource['open']> {
    const send = () => repeatAfterRefusedLogin(() => call((sdk) => sdk.read(folder + key, request)));

    try {
      return await retryDuringOutage(url, send, { signal: request.signal });
    } catch (error) {
      // Google answers 404 for a generation that was replaced.
      const isVersionGone = listErrorCodes(error).some((code) => ['404', '412', '416'].includes(code));
      if (!isVersionGone) throw error;
      if ((await vault.stat(key)) === undefined) throw new NoSuchKey(key, { cause: error });
      if (request.version === undefined) throw error;
      return 'replaced';
    }
  }
  const vault: Vault = withResumedListings({
    url,
    ...(server !== undefined && { server }),
    putOnce: (key, body) => create(key, body, AbortSignal.any([])),
    async writeOnce(key, body, aborted = AbortSignal.any([])) {
      const failed = new AbortController();
      const signal = AbortSignal.any([aborted, failed.signal]);
      const hashed = hashStream(body);
      let size = 0;
      async function* copyChunks() {
        try {
          for await (const chunk of withAbortSignal(hashed.bytes, signal)) {
            size += chunk.length;
            if (chunk.length > 0) yield Buffer.from(chunk);
          }
        } catch (error) {
          failed.abort(error);
          throw error;
        }
      }
      try {
        signal.throwIfAborted();
        if (!(await create(key, copyChunks(), signal))) throw new KeyTaken(key);
        return { key, size, sha256: hashed.getDigest() };
      } finally {
        failed.abort();
      }
    },
    get: (key, limit) => readSmallObject(vault.read, key, limit),
    async *read(key, range, options) {
      const object = await vault.stat(key);
      if (object === undefined) throw new NoSuchKey(key);
      if (object.thaw !== undefined) throw new ColdObject(url, key, object.thaw);

      const open: RangeSource['open'] = (request) => openRange(key, request);
      yield* readInRanges({ url, key, size: object.size, fallback, open }, range, options);
    },
    stat,
    // Azure cannot start after a key, and would need many small pages to get there.
    list: (start, after = '', expected = 1000) => list(start, after, after > start ? 1000 : Math.min(expected, 1000)),
  });
  const remove = async (key: string): Promise<boolean> => {
    if ((await stat(key)) === undefined) return false;
    await call((sdk) => sdk.remove(folder + key));
    return true;
  };
  return {
    vault,
    // Both clouds drop unfinished uploads after a week.
    janitor: { remove, sweepUnfinished: async () => 0 },
    probe: (retest) => probeVault(vault, retest),
    readDateHeader: () =>
      readOrElse(
        () => call((sdk) => sdk.readDateHeader(folder)),
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the port's answer for a time that is not known; the vault's own checks report its failure
        () => undefined,
      ),
    testUpload: async (fileBytes) => {
      const upload = createUpload(url, AbortSignal.any([]));
      const sending = getClient().then((sdk) => sdk.testUpload(folder + TEST_PART_KEY, fileBytes, upload));
      return { bytes: await sending.catch(rejectTranslated) };
    },
    // The vault's role may lack the right.
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it only adds advice about costs
    hasEndlessVersions: () => call((sdk) => sdk.hasEndlessVersions(`${folder}sets/`)).catch(() => false),
  };
}

const isRefusedLogin = (error: unknown): boolean =>
  listErrorCodes(error).some((code) => code === '401' || code === '403');

/** The second attempt reads the credentials again. */
const repeatAfterRefusedLogin = <T>(request: () => Promise<T>): Promise<T> =>
  request().catch((error: unknown) => (isRefusedLogin(error) ? request() : Promise.reject(error)));

function createUpload(url: string, signal: AbortSignal): Upload {
  const limit = pLimit(Infinity);

  async function sendOnce<T>(request: (signal: AbortSignal) => Promise<T>, stop: AbortSignal): Promise<T> {
    const startedAt = performance.now();
    const timer = startStallTimer(UPLOAD_SECONDS);
    // Blocks that share a slow link could all time out for ever. So they go one by one, until one is quick.
    timer.signal.addEventListener('abort', () => void (limit.concurrency = 1));

    const answer = await timer.awaitAnswer(request(AbortSignal.any([stop, timer.signal])));
    const wasQuick = (performance.now() - startedAt) / 1000 < UPLOAD_SECONDS / 10;
    if (wasQuick) limit.concurrency = Infinity;
    return answer;
  }

  const send: Upload['send'] = (request, stop = signal) => {
    const sendInTurn = () => limit(() => sendOnce(request, stop));
    return retryDuringOutage(url, () => repeatAfterRefusedLogin(sendInTurn), { signal: stop });
  };
  return { signal, send };
}

/** Whether the store refused because the key is taken, and not, for example, because we may only read. */
function isConflict(sdkError: unknown): boolean {
  const { status, statusCode, code } = (sdkError ?? {}) as Record<string, unknown>;
  return [status, statusCode, code].some((each) => each === 409 || each === 412);
}

const TEST_FOLDER = 'canary/vault';
const TEST_KEY = `${TEST_FOLDER}/upload.txt`;

/** Tests that the upload of backups works, that neither kind of write overwrites, and that listings have only files. */
async function probeVault(vault: Vault, retest: boolean): Promise<boolean> {
  if (!retest && (await vault.stat(PASSED_KEY)) !== undefined) return true;
  const body = Buffer.from('Written by Ledgerhold to see that a vault can be here.\n');
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the test expects this refusal
  const upload = () => vault.writeOnce(TEST_KEY, Readable.from([body])).catch(dropFailure(KeyTaken));
  await upload();
  if ((await upload()) !== undefined || (await vault.putOnce(TEST_KEY, body))) {
    const message = `the server of ${vault.url} overwrites objects although it is asked not to: backups could be lost there`;
    throw new VaultUnfit(message, 'Use a server that has conditional writes, or a vault in a folder.');
  }
  // The listing shows this without a right on the account. Such a store also sorts `/` first, and not by its byte.
  for await (const { key } of vault.list('canary/')) {
    if (key !== TEST_FOLDER) continue;
    throw new VaultUnfit(
      `${vault.url} lists folders as files, as an account with a hierarchical namespace does: backups cannot be listed or copied reliably there`,
      'Use a storage account without a hierarchical namespace (Data Lake Storage), and copy the vault’s files there.',
    );
  }
  await vault.putOnce(PASSED_KEY, body);
  return true;
}
