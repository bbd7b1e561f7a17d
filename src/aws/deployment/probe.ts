import { LambdaClient } from '@aws-sdk/client-lambda';
import type * as z from 'zod';
import {
  ANSWERS,
  getProbeName,
  type Probe,
  ProbeRefused,
  type ProbeResponse,
  ProbeUnavailable,
} from '#core/aws/probe.ts';
import { sha256 } from '#io/crypto/digest.ts';
import {
  DatabaseNotReadable,
  DatabaseUnavailable,
  LoginRefused,
  NoSuchDatabase,
  ServerNotVerified,
  TableLocked,
  WrongPassword,
} from '#io/postgres/errors.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { invokeFunction, type StackFunction } from './invoke-function.ts';

export interface ProbeOptions {
  readonly network: string;
  readonly node: string;
  /** Default: the SDK's. */
  readonly region?: string | undefined;
  /** For each question. Default: four minutes, in which Lambda can reactivate a function that was idle for weeks. */
  readonly timeoutSeconds?: number;
}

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
  AccessDeniedException:
    'Deploy this version and use a role with `grantRead` or another grant, or allow lambda:InvokeFunction on it.',
  ResourceNotFoundException: 'Deploy the stack with the node’s `probe`, and check the account and the Region.',
};
const DEFAULT_REMEDY =
  'Read its log in CloudWatch, and check that its subnets reach the databases, the RDS API and Secrets Manager.';

/** Asks the probe of a node, with the SDK's default credentials. */
export function openProbe(
  { network, node, region, timeoutSeconds = 240 }: ProbeOptions,
  lambda: LambdaClient = createAwsClient(LambdaClient, buildClientOptions(region)),
): Probe {
  const name = getProbeName(network, node, sha256);
  const toError: StackFunction['toError'] = (predicate, { failure, cause }) => {
    const remedy = REMEDIES[failure?.code ?? ''] ?? DEFAULT_REMEDY;
    return new ProbeUnavailable(`the probe ${name} ${predicate}`, remedy, cause === undefined ? {} : { cause });
  };
  const target = { lambda, name, timeoutSeconds, toError };
  const ask = async <T>(request: object, Answer: z.ZodType<T>): Promise<T> =>
    parseAnswer(name, await invokeFunction(target, { node, ...request }), Answer);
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
      readRecordTimes: () => ask({ component, identifier, question: 'recordTimes' }, ANSWERS.recordTimes),
      readUpdatesAround: (times) =>
        ask({ component, identifier, question: 'updatesAround', times }, ANSWERS.updatesAround),
      readCommitments: () => ask({ component, identifier, question: 'commitments' }, ANSWERS.commitments),
      countChangedRows: () => ask({ component, identifier, question: 'changedRows' }, ANSWERS.changedRows),
      listClients: () => ask({ component, identifier, question: 'clients' }, ANSWERS.clients),
      listServerDatabases: () => ask({ component, identifier, question: 'databases' }, ANSWERS.databases),
      listUnprotectStatements: () => ask({ component, identifier, question: 'protections' }, ANSWERS.protections),
    }),
  };
}

function parseAnswer<T>(name: string, response: z.infer<typeof ProbeResponse>, Answer: z.ZodType<T>): T {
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
