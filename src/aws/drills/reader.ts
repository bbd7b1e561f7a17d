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
import { CopyAnswer, type CopyQuestion } from '../../core/drills/readings.ts';
import type { RdsTarget } from '../../core/restore/rds.ts';
import { FUNCTION_WAKING } from '../../core/step.ts';
import { callRds } from '../snapshots/errors.ts';

export interface ReaderReach {
  readonly rds: RDSClient;
  readonly lambda: LambdaClient;
  /** Name of the Lambda in the isolated network. */
  readonly reader: string;
  readonly pause?: (milliseconds: number) => Promise<unknown>;
}

/** A new password is in force after a minute or so. */
const PAUSE_MS = 10_000;
const MOST_LOOKS = 18;

/** Errors of `drill-read` until the new password is in force. */
const NOT_YET = ['WrongPassword', 'LoginRefused', 'DatabaseUnavailable'];

/** An inactive reader gets 4 minutes to come back. With the looks above and its own 8, that makes the 15 of `drill-check`. */
const MOST_WAKING_CALLS = 24;

/** Reads restored copies with passwords that nobody else knows. The production secrets are not used. */
export const copyReader = (reach: ReaderReach): CopyReader => ({
  read: async (target, queries) => {
    const password = randomBytes(24).toString('base64url');
    await setPassword(target, password, reach);
    let why = 'its new password was never in force';
    for (let look = 0; look < MOST_LOOKS; look += 1) {
      await (reach.pause ?? sleep)(PAUSE_MS);
      const login = await loginOf(target, reach);
      if (login === undefined) continue;
      const answer = await ask({ ...login, password, queries: queries.map(asQuestion) }, reach);
      if ('databases' in answer) return answer.databases;
      why = `${answer.errorType}: ${answer.errorMessage}`;
      if (!NOT_YET.includes(answer.errorType)) break;
    }
    throw new CopyUnreadable(target.beside, why);
  },
});

const asQuestion = ({ columns, ...query }: Parameters<CopyReader['read']>[1][number]) => ({
  ...query,
  columns: [...columns],
});

const setPassword = ({ snapshot: { kind }, beside }: RdsTarget, MasterUserPassword: string, { rds }: ReaderReach) =>
  callRds(beside, async () => {
    const how = { MasterUserPassword, ApplyImmediately: true };
    if (kind === 'cluster') await rds.send(new ModifyDBClusterCommand({ DBClusterIdentifier: beside, ...how }));
    else await rds.send(new ModifyDBInstanceCommand({ DBInstanceIdentifier: beside, ...how }));
  });

/** Undefined while RDS is changing the copy. */
async function loginOf({ snapshot: { kind }, beside }: RdsTarget, { rds }: ReaderReach) {
  const found = await callRds(beside, () => (kind === 'cluster' ? ofCluster(rds, beside) : ofInstance(rds, beside)));
  const { host, port, user, ready } = found;
  return ready && host !== undefined && port !== undefined && user !== undefined ? { host, port, user } : undefined;
}

/** The restore ends with either status. `storage-optimization` can last for hours, and the database answers meanwhile. */
const isReady = (status = '', pending: { readonly MasterUserPassword?: string | undefined } = {}): boolean =>
  ['available', 'storage-optimization'].includes(status) && pending.MasterUserPassword === undefined;

async function ofInstance(rds: RDSClient, id: string) {
  const { DBInstances } = await rds.send(new DescribeDBInstancesCommand({ DBInstanceIdentifier: id }));
  const { Endpoint, MasterUsername: user, DBInstanceStatus, PendingModifiedValues } = DBInstances?.[0] ?? {};
  const ready = isReady(DBInstanceStatus, PendingModifiedValues);
  return { host: Endpoint?.Address, port: Endpoint?.Port, user, ready };
}

async function ofCluster(rds: RDSClient, id: string) {
  const { DBClusters } = await rds.send(new DescribeDBClustersCommand({ DBClusterIdentifier: id }));
  const { Endpoint: host, Port: port, MasterUsername: user, Status, PendingModifiedValues } = DBClusters?.[0] ?? {};
  return { host, port, user, ready: isReady(Status, PendingModifiedValues) };
}

const Answer = z.union([
  z.object({ databases: CopyAnswer }),
  z.object({ errorType: z.string().default('Error'), errorMessage: z.string().default('no message') }),
]);

/** What the Lambda answers, or the error that it ended with. */
async function ask(question: CopyQuestion, reach: ReaderReach): Promise<z.infer<typeof Answer>> {
  const input = { FunctionName: reach.reader, Payload: Buffer.from(JSON.stringify(question)) };
  for (let calls = 1; ; calls += 1) {
    try {
      const { Payload } = await reach.lambda.send(new InvokeCommand(input));
      return Answer.parse(JSON.parse(Buffer.from(Payload ?? []).toString('utf8')));
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      if (!FUNCTION_WAKING.includes(error.name) || calls === MOST_WAKING_CALLS)
        throw new CopyUnreadable(question.host, `the step drill-read gave no answer: ${error.name}`, { cause: error });
    }
    await (reach.pause ?? sleep)(PAUSE_MS);
  }
}
