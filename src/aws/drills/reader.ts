import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { InvokeCommand, type LambdaClient } from '@aws-sdk/client-lambda';
import {
  DescribeDBClustersCommand,
  DescribeDBInstancesCommand,
  ModifyDBClusterCommand,
  ModifyDBInstanceCommand,
  type RDSClient,
} from '@aws-sdk/client-rds';
import * as z from 'zod';
import { type CopyReader, CopyUnreadable } from '../../core/drills/ports.ts';
import { type CopyQueryRequest, CopyQueryResult } from '../../core/drills/readings.ts';
import type { RdsTarget } from '../../core/restore/rds.ts';
import { READY_STATUSES } from '../../core/snapshots/rds.ts';
import { LAMBDA_INACTIVE_ERRORS } from '../../core/step.ts';
import { callRds } from '../snapshots/errors.ts';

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
const MAX_POLLS = 18;

/** Errors that `drill-read` returns until RDS has applied the new password. */
const PASSWORD_PENDING_ERRORS = ['WrongPassword', 'LoginRefused', 'DatabaseUnavailable'];

/**
 * An inactive reader Lambda gets 4 minutes to wake up. With 3 minutes of password polling and the reader's own 8, that
 * adds up to the 15-minute timeout of `drill-check`.
 */
const MAX_WAKE_UP_CALLS = 24;

/** Queries restored copies after setting a random master password on each. Production secrets are not used. */
export const createRestoredDatabaseReader = (deps: ReaderDeps): CopyReader => ({
  read: async (target, queries) => {
    const password = randomBytes(24).toString('base64url');
    await setMasterPassword(target, password, deps);
    let reason = 'its new password was never in force';
    for (let attempt = 0; attempt < MAX_POLLS; attempt += 1) {
      await (deps.pause ?? sleep)(PAUSE_MS);
      const login = await fetchLoginIfReady(target, deps);
      if (login === undefined) continue;
      const request = { ...login, password, queries: queries.map(cloneQueryWithMutableColumns) };
      const response = await ('query' in deps
        ? deps.query(request).catch(({ name, message }: Error) => ({ errorType: name, errorMessage: message }))
        : invokeReaderLambda(request, deps));
      if ('databases' in response) return response.databases;
      reason = `${response.errorType}: ${response.errorMessage}`;
      if (!PASSWORD_PENDING_ERRORS.includes(response.errorType)) break;
    }
    throw new CopyUnreadable(target.beside, reason);
  },
});

const cloneQueryWithMutableColumns = ({ columns, ...query }: Parameters<CopyReader['read']>[1][number]) => ({
  ...query,
  columns: [...columns],
});

const setMasterPassword = (
  { snapshot: { kind }, beside }: RdsTarget,
  MasterUserPassword: string,
  { rds }: ReaderDeps,
) =>
  callRds(beside, async () => {
    const changes = { MasterUserPassword, ApplyImmediately: true };
    if (kind === 'cluster') await rds.send(new ModifyDBClusterCommand({ DBClusterIdentifier: beside, ...changes }));
    else await rds.send(new ModifyDBInstanceCommand({ DBInstanceIdentifier: beside, ...changes }));
  });

/** Returns undefined while RDS is still modifying the copy. */
async function fetchLoginIfReady({ snapshot: { kind }, beside }: RdsTarget, { rds }: ReaderDeps) {
  const found = await callRds(beside, () =>
    kind === 'cluster' ? fetchClusterLogin(rds, beside) : fetchInstanceLogin(rds, beside),
  );
  const { host, port, user, ready } = found;
  return ready && host !== undefined && port !== undefined && user !== undefined ? { host, port, user } : undefined;
}

/** A restored database is usable in status `available`, and also while RDS loads or tunes its storage, for hours. */
const isAvailableWithPasswordApplied = (
  status = '',
  pendingModifications: { readonly MasterUserPassword?: string | undefined } = {},
): boolean => READY_STATUSES.includes(status) && pendingModifications.MasterUserPassword === undefined;

async function fetchInstanceLogin(rds: RDSClient, id: string) {
  const { DBInstances } = await rds.send(new DescribeDBInstancesCommand({ DBInstanceIdentifier: id }));
  const { Endpoint, MasterUsername: user, DBInstanceStatus, PendingModifiedValues } = DBInstances?.[0] ?? {};
  const ready = isAvailableWithPasswordApplied(DBInstanceStatus, PendingModifiedValues);
  return { host: Endpoint?.Address, port: Endpoint?.Port, user, ready };
}

async function fetchClusterLogin(rds: RDSClient, id: string) {
  const { DBClusters } = await rds.send(new DescribeDBClustersCommand({ DBClusterIdentifier: id }));
  const { Endpoint: host, Port: port, MasterUsername: user, Status, PendingModifiedValues } = DBClusters?.[0] ?? {};
  return { host, port, user, ready: isAvailableWithPasswordApplied(Status, PendingModifiedValues) };
}

const ReaderResponse = z.union([
  z.object({ databases: CopyQueryResult }),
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
      if (!LAMBDA_INACTIVE_ERRORS.includes(error.name) || calls === MAX_WAKE_UP_CALLS)
        throw new CopyUnreadable(request.host, `the step drill-read gave no answer: ${error.name}`, { cause: error });
    }
    await (deps.pause ?? sleep)(PAUSE_MS);
  }
}
