/**
 * The kind of a failure. Only `src/cli/exit-codes.ts` maps kinds to exit codes.
 * - `violation`: a check failed (damage, a broken capture order)
 * - `usage`: wrong arguments or config; nothing was changed
 * - `unknown`: the result could not be determined
 * - `external`: something else failed (network, node, database, disk); the same call may succeed later
 * - `refused`: refused for safety
 */
export type ErrorKind = 'violation' | 'usage' | 'unknown' | 'external' | 'refused';

/**
 * What an error says about the thing that was asked for. Most errors declare neither.
 * - `absent`: the answer is that nothing usable is there: it is missing, in cold storage, or not what it should be.
 *   Only these may be given to `ignoreError`.
 * - `unread`: nothing, because the read has failed. A recovery repeats the read, and never takes the thing for lost.
 */
export type ErrorMeaning = 'absent' | 'unread';

/** An error's kind, alone or with its meaning. */
export type ErrorTraits<Kind, Means> = Kind | { readonly kind: Kind; readonly means: Means };

declare global {
  /** Same as in the ES2022 lib. Declared here because apps that import our types may compile with an older lib. */
  interface ErrorOptions {
    cause?: unknown;
  }
}

/** An error that a person can act on: it says what failed, with which value, and what to do. */
export abstract class LedgerholdError extends Error {
  /** A literal in each class, because minified bundles change class names, and retry lists use these names. */
  abstract override readonly name: string;
  abstract readonly kind: ErrorKind;
  declare readonly means?: ErrorMeaning | undefined;

  /** What the reader should do now, in one sentence. */
  readonly remedy: string;

  /** What has failed, such as a server. Errors with the same name and source have one cause. */
  declare readonly source?: string;

  constructor(message: string, remedy: string, options?: ErrorOptions) {
    super(message, options);
    this.remedy = remedy;
  }
}

/** Message, remedy and optional cause. */
export type ErrorTexts = ConstructorParameters<typeof LedgerholdError>;

/**
 * Defines a class of errors. Its constructor takes a message and a remedy, or the arguments of `texts`, which makes
 * both. If you need the type, add `type NoSuchKey = InstanceType<typeof NoSuchKey>`.
 */
export function defineError<
  Name extends string,
  Kind extends ErrorKind,
  Args extends unknown[] = ErrorTexts,
  Means extends ErrorMeaning | undefined = undefined,
>(
  name: Name,
  traits: ErrorTraits<Kind, Means>,
  texts?: (...args: Args) => ErrorTexts,
  Parent: typeof LedgerholdError = LedgerholdError,
) {
  const { kind, means } = (typeof traits === 'string' ? { kind: traits } : traits) as { kind: Kind; means: Means };

  return class extends Parent {
    static override readonly name = name;
    override readonly name = name;
    readonly kind = kind;
    override readonly means = means;
    constructor(...args: Args) {
      super(...(texts?.(...args) ?? (args as unknown as ErrorTexts)));
    }
  };
}

/** A class of errors in a step's contract. Its `name` must be the same as that of its instances. */
// oxlint-disable-next-line typescript/no-explicit-any -- constructors differ; only the name and the instance type matter here
export type ErrorClass = (new (...args: any[]) => LedgerholdError) & { readonly name: string };

type ClassOf<Instance> = abstract new (...args: never[]) => Instance;

/**
 * For `catch`: gives undefined for an error of one of these classes, and throws any other. Each class must say that
 * something is absent, as `NoSuchKey` does. For a read that may fail, see `tryRead`.
 */
export const ignoreError: (...absent: ClassOf<{ readonly means: 'absent' }>[]) => (error: unknown) => undefined =
  dropFailure;

/** Like `ignoreError`, for any class. The linter demands a comment that says why the failure changes no verdict. */
export function dropFailure(...expected: ClassOf<unknown>[]): (error: unknown) => undefined {
  return (error) => {
    if (!expected.some((Expected) => error instanceof Expected)) throw error;
  };
}

/** Returns undefined if the synchronous `work` throws. With `Expected`, errors of other classes are rethrown. */
export function tryOrUndefined<T>(work: () => T, Expected?: ClassOf<Error>): T | undefined {
  try {
    return work();
  } catch (error) {
    if (Expected === undefined || error instanceof Expected) return undefined;
    throw error;
  }
}

/** For `catch`: gives undefined if a check has failed, as on damage, and throws any other error. */
export function ignoreViolation(error: unknown): undefined {
  if (!(error instanceof LedgerholdError && error.kind === 'violation')) throw error;
}

/** What a read has given. A failure has no value, so that it cannot pass for an empty answer. */
export type ReadResult<T> = { readonly value: T; readonly failure?: undefined } | { readonly failure: LedgerholdError };

/**
 * The result of a helper that gives undefined if its read fails. The linter refuses a default value for it, also in the
 * callers of a function that returns it.
 */
export type OrUnread<T> = T | undefined;

/**
 * Runs a read whose failure does not end the caller's work. The caller must show the failure in its result, as "not
 * checked". The linter refuses one that only tests for it.
 */
export const tryRead = <T>(read: () => Promise<T>): Promise<ReadResult<T>> =>
  readOrElse(
    async () => ({ value: await read() }),
    (failure) => ({ failure }),
  );

/** Like `tryRead`, but `showFailure` makes the result that says "not checked", or reports the failure. */
export async function readOrElse<T, Unchecked>(
  read: () => Promise<T>,
  showFailure: (failure: LedgerholdError) => Unchecked,
): Promise<T | Unchecked> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof LedgerholdError) return showFailure(error);
    throw error;
  }
}

/** Reads all items at once. Has the values of those that could be read, and the failures of the others, both in order. */
export async function readEach<Item, T>(
  items: readonly Item[],
  read: (item: Item) => Promise<T>,
): Promise<{ readonly values: T[]; readonly failures: LedgerholdError[] }> {
  const results = await Promise.all(items.map((item) => tryRead(() => read(item))));
  return {
    values: results.flatMap((result) => (result.failure === undefined ? [result.value] : [])),
    failures: results.flatMap(({ failure }) => failure ?? []),
  };
}

/** Runs work on which no result depends, such as cleaning up, and ignores a `LedgerholdError`. */
export async function runBestEffort(work: () => Promise<unknown>): Promise<void> {
  try {
    await work();
  } catch (error) {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- nothing is returned that could pass for an answer
    if (!(error instanceof LedgerholdError)) throw error;
  }
}

/** Resolves to the `LedgerholdError` with which `work` fails, or to undefined if it succeeds. */
export async function catchLedgerholdError(work: Promise<unknown>): Promise<LedgerholdError | undefined> {
  try {
    await work;
    return undefined;
  } catch (error) {
    if (error instanceof LedgerholdError) return error;
    throw error;
  }
}

/** Returns a printable message for any thrown value. */
export const getErrorMessage = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** Returns the `code` of a system, library or PostgreSQL error, such as ENOENT. Undefined if it has none. */
export const getErrorCode = (error: unknown): string | undefined =>
  typeof error === 'object' && error !== null && 'code' in error && typeof error.code === 'string'
    ? error.code
    : undefined;
