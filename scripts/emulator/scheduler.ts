import { json } from 'node:stream/consumers';
import { NodeHttpHandler } from '@smithy/node-http-handler';
import { SignatureV4 } from '@smithy/signature-v4';
import type { Ministack } from './ministack.ts';
import { Sha256 } from './sha256.ts';

/** A schedule of EventBridge Scheduler. `Target.Input` is what Lambda or Step Functions gets. */
export interface Scheduled {
  readonly Name: string;
  readonly GroupName: string;
  readonly State: string;
  readonly ScheduleExpression: string;
  readonly Target: { readonly Arn: string; readonly Input: string };
}

export async function listSchedules(ministack: Pick<Ministack, 'connection'>): Promise<Scheduled[]> {
  const { Schedules } = await callScheduler<{ Schedules: Scheduled[] }>(ministack, 'GET', '/schedules');
  return Promise.all(
    Schedules.map(({ Name, GroupName }) =>
      callScheduler<Scheduled>(ministack, 'GET', `/schedules/${Name}`, { query: { groupName: GroupName } }),
    ),
  );
}

/** All that is not in `change` stays as it is. */
export async function changeSchedule(
  ministack: Ministack,
  schedule: Scheduled,
  change: Partial<Pick<Scheduled, 'State' | 'ScheduleExpression'>>,
): Promise<void> {
  const writable = ['FlexibleTimeWindow', 'GroupName', 'ScheduleExpression', 'Target', 'State'];
  const kept = Object.entries(schedule).filter(([name]) => writable.includes(name));
  const body = JSON.stringify({ ...Object.fromEntries(kept), ...change });
  await callScheduler(ministack, 'PUT', `/schedules/${schedule.Name}`, { body });
}

/** Calls the REST API directly: the project has no SDK client for it, and the AWS CLI takes a second for each call. */
async function callScheduler<T>(
  { connection }: Pick<Ministack, 'connection'>,
  method: string,
  path: string,
  content: { readonly query?: Record<string, string>; readonly body?: string } = {},
): Promise<T> {
  const { endpoint, region, credentials, requestHandler } = connection;
  const { protocol, host, hostname, port } = new URL(endpoint);
  const headers = { host, 'content-length': String(Buffer.byteLength(content.body ?? '')) };
  const signer = new SignatureV4({ service: 'scheduler', region, credentials, sha256: Sha256 });
  const request = await signer.sign({ method, protocol, hostname, port: Number(port), path, headers, ...content });
  const handler = new NodeHttpHandler(requestHandler);
  const { response } = await handler.handle(request as Parameters<typeof handler.handle>[0]);
  const body = await json(response.body);
  if (response.statusCode !== 200) throw new Error(`${method} ${path} failed: ${JSON.stringify(body)}`);
  return body as T;
}
