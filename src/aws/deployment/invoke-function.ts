import { setTimeout as sleep } from 'node:timers/promises';
import { InvokeCommand, type LambdaClient } from '@aws-sdk/client-lambda';
import * as z from 'zod';
import { ProbeResponse } from '#core/aws/probe.ts';
import type { LedgerholdError } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { LAMBDA_PASSING_ERRORS } from '#core/step.ts';
import { type AwsFailure, getAwsErrorCode, translateAwsError } from '../clients/translate-error.ts';

/** A function of the stack that answers with a `ProbeResponse`. */
export interface StackFunction {
  readonly lambda: LambdaClient;
  readonly name: string;
  /** For each request, including the time in which Lambda reactivates an idle function. */
  readonly timeoutSeconds: number;
  /** `predicate` completes a sentence about the function. `failure` is set if Lambda itself has refused. */
  readonly toError: (predicate: string, options: { failure?: AwsFailure; cause?: unknown }) => LedgerholdError;
}

const WAKE_UP_PAUSE_MS = 5_000;

/** Lambda's payload if the function has crashed or timed out. */
const FunctionError = z.object({ errorMessage: z.string() });

export async function invokeFunction(target: StackFunction, request: object): Promise<z.infer<typeof ProbeResponse>> {
  const payload = await invokeWhenActive(target, request);
  const response = ProbeResponse.safeParse(payload).data;
  if (response !== undefined) return response;

  throw target.toError(`failed: ${FunctionError.safeParse(payload).data?.errorMessage ?? 'no message'}`, {});
}

async function invokeWhenActive(
  { lambda, name, timeoutSeconds, toError }: StackFunction,
  request: object,
): Promise<unknown> {
  const input = { FunctionName: name, Payload: Buffer.from(JSON.stringify(request)) };
  const abortSignal = AbortSignal.timeout(timeoutSeconds * 1000);
  for (;;) {
    try {
      const { Payload } = await lambda.send(new InvokeCommand(input), { abortSignal });
      return tryParseJson(Buffer.from(Payload ?? []).toString('utf8'));
    } catch (cause) {
      if (abortSignal.aborted) throw toError(`did not answer in ${timeoutSeconds} s`, { cause });
      if (!LAMBDA_PASSING_ERRORS.includes(getAwsErrorCode(cause))) {
        throw translateAwsError(cause, {
          toError: (failure) => toError(`cannot be invoked: ${failure.reason}`, { failure }),
        });
      }
    }
    // An abort ends the pause, and fails the next call.
    await sleep(WAKE_UP_PAUSE_MS, undefined, { signal: abortSignal }).catch(() => undefined);
  }
}
