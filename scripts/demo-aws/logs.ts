import { createWriteStream } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { CloudFormationClient, paginateDescribeStackEvents } from '@aws-sdk/client-cloudformation';
import { CloudWatchLogsClient, paginateFilterLogEvents } from '@aws-sdk/client-cloudwatch-logs';
import { getErrorMessage } from '#core/errors.ts';
import { TRIAL_STACK } from '#lib/trial/names.ts';
import { type Account, listStackResources, selectResourceIds } from './remove.ts';

/** Saves the stack's events and its functions' logs, which the removal deletes. Resolves to a line for the user. */
export async function saveLogs(target: Account, file: string): Promise<string> {
  try {
    await mkdir(dirname(file), { recursive: true });
    await pipeline(readLogs(target), createWriteStream(file, { mode: 0o600 }));
    return `The trial’s events and logs are in ${file}.`;
  } catch (error) {
    return `Not all logs of the trial were saved in ${file}: ${getErrorMessage(error)}`;
  }
}

async function* readLogs(target: Account): AsyncGenerator<string> {
  const stacks = { client: new CloudFormationClient(target.connection) };
  for await (const { StackEvents = [] } of paginateDescribeStackEvents(stacks, { StackName: TRIAL_STACK }))
    for (const { Timestamp, LogicalResourceId, ResourceStatus, ResourceStatusReason = '' } of StackEvents)
      yield `${Timestamp?.toISOString()} ${LogicalResourceId} ${ResourceStatus} ${ResourceStatusReason}\n`;
  const logs = { client: new CloudWatchLogsClient(target.connection) };
  for (const logGroupName of selectResourceIds(await listStackResources(target, TRIAL_STACK), 'Logs::LogGroup')) {
    yield `\n${logGroupName}\n`;
    for await (const { events = [] } of paginateFilterLogEvents(logs, { logGroupName }))
      for (const { message = '' } of events) yield `${message.trimEnd()}\n`;
  }
}
