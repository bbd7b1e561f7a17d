import { setTimeout as sleep } from 'node:timers/promises';
import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda';
import * as z from 'zod';
import {
  ANSWERS,
  getProbeName,
  type Probe,
  ProbeRefused,
  ProbeResponse,
  ProbeUnavailable,
} from '../../core/aws/probe.ts';
import { tryParseJson } from '../../core/parsing/json.ts';
import { LAMBDA_PASSING_ERRORS } from '../../core/step.ts';
import { sha256 } from '../../io/crypto/digest.ts';
import {
  DatabaseNotReadable,
  DatabaseUnavailable,
  LoginRefused,
  NoSuchDatabase,
  ServerNotVerified,
  TableLocked,
  WrongPassword,
} from '../../io/postgres/errors.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { getAwsErrorCode, translateAwsError } from '../clients/translate-error.ts';

export interface ProbeOptions {
  readonly network: string;
  readonly node: string;
  /** Default: the SDK's. */
  readonly region?: string | undefined;
  /** For each question. Default: four minutes, in which Lambda can reactivate a function that was idle for weeks. */
  readonly timeoutSeconds?: number;
}

const WAKE_UP_PAUSE_MS = 5_000;

/** The failures that keep their class, so that callers treat them like those of a direct connection. */
const FORWARDED_ERRORS = [
  DatabaseNotReadable,
  DatabaseUnavailable,
  LoginRefused,
  NoSuchDatabase,
  ProbeRefused,
  ServerNotVerified,
  TableLocked,
  WrongPassword,
];

const REMEDIES: Readonly<Record<string, string>> = {
  AccessDeniedException: 'Use a role with `grantRestore` or `grantBackup`, or allow lambda:InvokeFunction on it.',
  ResourceNotFoundException: 'Deploy the stack with the node’s `probe`, and check the account and the Region.',
};
const DEFAULT_REMEDY =
  'Read its log in CloudWatch, and check that its subnets reach the databases, the RDS API and Secrets Manager.';

/** Lambda's payload if the function has crashed or timed out. */
const FunctionError = z.object({ errorMessage: z.string() });

/** Asks the probe of a node, with the SDK's default credentials. */
export function openProbe(
  { network, node, region, timeoutSeconds = 240 }: ProbeOptions,
  lambda: LambdaClient = createAwsClient(LambdaClient, buildClientOptions(region)),
): Probe {
  const name = getProbeName(network, node, sha256);
  const ask = async <T>(request: object, Answer: z.ZodType<T>): Promise<T> =>
    parseAnswer(name, await invokeProbe(lambda, name, { node, ...request }, timeoutSeconds), Answer);
  return {
    readApp: (Status) => ask({ question: 'app' }, Status),
    openDatabase: (component, identifier) => ({
      readPositions: () => ask({ component, identifier, question: 'positions' }, ANSWERS.positions),
      readWaitProgress: (waitId) => ask({ component, identifier, question: 'wait', waitId }, ANSWERS.wait),
      readInventory: () => ask({ component, identifier, question: 'inventory' }, ANSWERS.inventory),
      readSynchronizers: () => ask({ component, identifier, question: 'synchronizers' }, ANSWERS.synchronizers),
      readNotes: () => ask({ component, identifier, question: 'notes' }, ANSWERS.notes),
      readUsers: () => ask({ component, identifier, question: 'users' }, ANSWERS.users),
      readIngestion: () => ask({ component, identifier, question: 'ingestion' }, ANSWERS.ingestion),
      readCommitments: () => ask({ component, identifier, question: 'commitments' }, ANSWERS.commitments),
      countChangedRows: () => ask({ component, identifier, question: 'changedRows' }, ANSWERS.changedRows),
      listClients: () => ask({ component, identifier, question: 'clients' }, ANSWERS.clients),
      listServerDatabases: () => ask({ component, identifier, question: 'databases' }, ANSWERS.databases),
    }),
  };
}

async function invokeProbe(lambda: LambdaClient, name: string, request: object, seconds: number): Promise<unknown> {
  const input = { FunctionName: name, Payload: Buffer.from(JSON.stringify(request)) };
  const abortSignal = AbortSignal.timeout(seconds * 1000);
  for (;;) {
    try {
      const { Payload } = await lambda.send(new InvokeCommand(input), { abortSignal });
      return tryParseJson(Buffer.from(Payload ?? []).toString('utf8'));
    } catch (cause) {
      if (abortSignal.aborted)
        throw new ProbeUnavailable(`the probe ${name} did not answer in ${seconds} s`, DEFAULT_REMEDY, { cause });
      if (!LAMBDA_PASSING_ERRORS.includes(getAwsErrorCode(cause))) {
        throw translateAwsError(cause, {
          toError: ({ code, reason }) =>
            new ProbeUnavailable(`the probe ${name} cannot be invoked: ${reason}`, REMEDIES[code] ?? DEFAULT_REMEDY),
        });
      }
    }
    // An abort ends the pause, and fails the next call.
    await sleep(WAKE_UP_PAUSE_MS, undefined, { signal: abortSignal }).catch(() => undefined);
  }
}

function parseAnswer<T>(name: string, payload: unknown, Answer: z.ZodType<T>): T {
  const response = ProbeResponse.safeParse(payload).data;
  if (response === undefined) {
    const why = FunctionError.safeParse(payload).data?.errorMessage ?? 'no message';
    throw new ProbeUnavailable(`the probe ${name} failed: ${why}`, DEFAULT_REMEDY);
  }
  if ('failure' in response) {
    const { failure } = response;
    const Failure = FORWARDED_ERRORS.find((each) => each.name === failure.name) ?? ProbeUnavailable;
    throw new Failure(failure.message, failure.remedy);
  }
  const answer = Answer.safeParse(response.answer);
  if (answer.success) return answer.data;
  const remedy = 'Use the version of Ledgerhold with which the stack was deployed.';
  throw new ProbeUnavailable(`the answer of the probe ${name} cannot be read`, remedy, { cause: answer.error });
}
