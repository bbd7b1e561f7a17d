import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda';
import { watchdog } from '#lambdas/watchdog/contract.ts';
import type { Ministack } from '../emulator/ministack.ts';
import { listSchedules } from '../emulator/scheduler.ts';
import { DemoStepFailed } from './errors.ts';

/** Calls the watchdog as its schedules do. Resolves to the number of nodes, and fails unless it has seen them all. */
export async function runWatchdog({ connection }: Pick<Ministack, 'connection'>): Promise<number> {
  const lambda = new LambdaClient(connection);
  let seen = 0;
  for (const { Target } of await listSchedules({ connection })) {
    const nodes = watchdog.input.safeParse(JSON.parse(Target.Input)).data?.nodes.map(({ node }) => node);
    if (nodes === undefined) continue;
    const { Payload } = await lambda.send(new InvokeCommand({ FunctionName: Target.Arn, Payload: Target.Input }));
    const answer = Payload?.transformToString() ?? '{}';
    if (watchdog.output.safeParse(JSON.parse(answer)).data?.watched !== nodes.length)
      throw new DemoStepFailed(`the watchdog has not seen ${nodes.join(', ')}: ${answer}`);
    seen += nodes.length;
  }
  if (seen === 0) throw new DemoStepFailed('the watchdog has no node to watch');
  return seen;
}

/**
 * Fails if IAM has denied a call or a VPC has dropped one, also one that its function went on without. `memberBucket` is exempt, because its
 * check tries what the bucket must refuse.
 */
export function assertNothingDenied({ home }: Pick<Ministack, 'home'>, memberBucket?: string): void {
  const file = join(home, 'denials.log');
  const lines = existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n') : [];
  const denials = new Set(lines.filter((line) => !line.includes(`:::${memberBucket}/`)));
  if (denials.size > 0) throw new DemoStepFailed(`IAM has denied calls: ${[...denials].join('; ')}`);
}
