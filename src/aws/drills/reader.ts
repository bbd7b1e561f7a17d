import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { InvokeCommand, type LambdaClient } from '@aws-sdk/client-lambda';
import type { RDSClient } from '@aws-sdk/client-rds';
import * as z from 'zod';
import { CopyBusy, type CopyReader, CopyUnreadable } from '#core/drills/ports.ts';
import { type CopyQueryRequest, CopyQueryResult } from '#core/drills/readings.ts';
import { type FoundCopy, isBusyOrReady, type RdsTarget } from '#core/restore/rds.ts';
import { ANSWERING_STATUSES } from '#core/snapshots/rds.ts';
import { LAMBDA_PASSING_ERRORS } from '#core/step.ts';
import { translateAwsError } from '../clients/translate-error.ts';
import { createSnapshotRestorer } from '../snapshots/restores.ts';

interface ReaderLambda {
  readonly lambda: LambdaClient;
  /** Name of the Lambda in the isolated network. */
  readonly reader: string;
}

/** Queries the databases from this process. */
interface LocalReader {
  readonly query: (request: CopyQueryRequest) => Promise<{ databases: z.infer<typeof CopyQueryResult> }>;
}

export type ReaderDeps = (ReaderLambda | LocalReader) & {
  readonly rds: RDSClient;
  readonly pause?: (milliseconds: number) => Promise<unknown>;
};

/** Poll interval. RDS takes about a minute to apply a new password. */
const PAUSE_MS = 10_000;
const MAX_PASSWORD_MS = 180_000;
/** After this the caller waits, because a Lambda's time is limited. */
const MAX_BUSY_MS = 60_000;

/** Errors that `drill-read` returns until RDS has applied the new password. */
const PASSWORD_PENDING_ERRORS = ['WrongPassword', 'LoginRefused', 'DatabaseUnavailable'];

/**
 * An inactive reader Lambda gets 4 minutes to wake up. With 3 minutes for the password and the reader's own 8, that adds
 * up to the 15-minute timeout of `drill-check`.
 */
const MAX_WAKE_UP_CALLS = 24;

/** Queries restored copies after setting a random master password on each. Production secrets are not used. */
export function createRestoredDatabaseReader(deps: ReaderDeps): CopyReader {
  /** By copy: the last request that it has answered. */
  const answered = new Map<string, CopyQueryRequest>();
  const ask = (request: CopyQueryRequest): Promise<z.infer<typeof ReaderResponse>> =>
    'query' in deps
      ? deps.query(request).catch(({ name, message }: Error) => ({ errorType: name, errorMessage: message }))
      : invokeReaderLambda(request, deps);

  const read: CopyReader['read'] = async (target, protocol, only) => {
    const password = randomBytes(24).toString('base64url');
    const busyMs = await setMasterPassword(target, password, deps);
    const question = { password, protocol, ...(only && { only: [...only] }) };
    let failure: Error = new CopyBusy(target.beside, 'changing its password');
    for (let waited = busyMs; waited < MAX_PASSWORD_MS; waited += PAUSE_MS) {
      await (deps.pause ?? sleep)(PAUSE_MS);
      const { status, endpoint, masterUser: user } = await requireCopy(target, deps);
      if (!ANSWERING_STATUSES.includes(status) || endpoint === undefined || user === undefined) {
        failure = new CopyBusy(target.beside, status);
        continue;
      }
      const request = { ...endpoint, user, ...question };
      const response = await ask(request);
      if ('databases' in response) {
        answered.set(target.beside, request);
        return response.databases;
      }
      failure = new CopyUnreadable(target.beside, `${response.errorType}: ${response.errorMessage}`);
      if (!PASSWORD_PENDING_ERRORS.includes(response.errorType)) break;
    }
    throw failure;
  };

  const warm: CopyReader['warm'] = async ({ beside }, warmSeconds) => {
    const request = answered.get(beside);
    if (request === undefined) throw new TypeError(`${beside} was not read`);

    const response = await ask({ ...request, warmSeconds });
    if ('databases' in response) return response.isWarm === true;
    throw new CopyUnreadable(beside, `${response.errorType}: ${response.errorMessage}`);
  };

  return { read, warm };
}

/**
 * A new database is available for a moment, and then refuses changes while RDS backs it up or modifies it. Resolves to
 * the milliseconds waited.
 */
async function setMasterPassword(target: RdsTarget, password: string, deps: ReaderDeps): Promise<number> {
  const { modify } = createSnapshotRestorer(deps.rds);
  for (let waited = 0; ; waited += PAUSE_MS) {
    if (await modify(target.snapshot.kind, target.beside, { password })) return waited;
    const { status } = await requireCopy(target, deps);
    if (waited >= MAX_BUSY_MS) throw new CopyBusy(target.beside, status);
    await (deps.pause ?? sleep)(PAUSE_MS);
  }
}

async function requireCopy(target: RdsTarget, { rds }: ReaderDeps): Promise<FoundCopy> {
  const found = await createSnapshotRestorer(rds).find(target);
  if (found !== undefined && isBusyOrReady(found.status)) return found;
  throw new CopyUnreadable(target.beside, `it is ${found?.status ?? 'gone'}`);
}

const ReaderResponse = z.union([
  z.object({ databases: CopyQueryResult, isWarm: z.boolean().optional() }),
  z.object({ errorType: z.string().default('Error'), errorMessage: z.string().default('no message') }),
]);

/** Returns the Lambda's result, or the error that its handler threw. */
async function invokeReaderLambda(
  request: CopyQueryRequest,
  deps: ReaderDeps & ReaderLambda,
): Promise<z.infer<typeof ReaderResponse>> {
  const input = { FunctionName: deps.reader, Payload: Buffer.from(JSON.stringify(request)) };
  for (let calls = 1; ; calls += 1) {
    try {
      const { Payload } = await deps.lambda.send(new InvokeCommand(input));
      return ReaderResponse.parse(JSON.parse(Buffer.from(Payload ?? []).toString('utf8')));
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      if (!LAMBDA_PASSING_ERRORS.includes(error.name) || calls === MAX_WAKE_UP_CALLS)
        throw translateAwsError(error, {
          // What a parser says of the response may quote a database's rows.
          toError: ({ code, status, reason }) =>
            new CopyUnreadable(
              request.host,
              `the step drill-read gave no answer: ${status === undefined ? code : reason}`,
            ),
        });
    }
    await (deps.pause ?? sleep)(PAUSE_MS);
  }
}
