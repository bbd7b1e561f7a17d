import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { CloudFormationClient, paginateDescribeStackEvents, type StackEvent } from '@aws-sdk/client-cloudformation';
import { TRIAL_STACK } from '#lib/trial/names.ts';
import type { Target } from './target.ts';

/** Reports each change in the deployment's progress, until the result is disposed. */
export function showDeploymentProgress(target: Target): Disposable {
  const ended = new AbortController();
  const client = new CloudFormationClient(target.connection);

  const watch = async (): Promise<void> => {
    let shown = '';
    while (!ended.signal.aborted) {
      const text = await readProgress(client, target.cwd);
      if (text !== shown && !ended.signal.aborted) target.report('…', text);
      shown = text;
      await sleep(target.progressSeconds * 1000, undefined, { ref: false });
    }
  };
  void watch();
  return { [Symbol.dispose]: () => ended.abort() };
}

/** Never rejects: the template and the stack do not exist at first, and `cdk deploy` reports every real failure. */
async function readProgress(client: CloudFormationClient, cwd: string): Promise<string> {
  const total = await countResources(cwd).catch(() => undefined);
  if (total === undefined) return 'synthesizing the stack, and bundling its Lambdas';

  const pages = paginateDescribeStackEvents({ client }, { StackName: TRIAL_STACK });
  const events = (await Array.fromAsync(pages).catch(() => [])).flatMap(({ StackEvents = [] }) => StackEvents);
  return describeProgress(events, total);
}

async function countResources(cwd: string): Promise<number> {
  const template = await readFile(join(cwd, 'cdk.out', `${TRIAL_STACK}.template.json`), 'utf8');
  return Object.keys(JSON.parse(template).Resources).length;
}

export function describeProgress(events: readonly Partial<StackEvent>[], total: number): string {
  const ofResources = events.filter(({ LogicalResourceId }) => LogicalResourceId !== TRIAL_STACK);
  if (ofResources.length === 0) return `uploading the code, and a template with ${total} resources`;

  const completions = ofResources.filter(({ ResourceStatus }) => ResourceStatus === 'CREATE_COMPLETE');
  const created = new Set(completions.map(({ LogicalResourceId }) => LogicalResourceId));
  const pending = ofResources.find(({ LogicalResourceId }) => !created.has(LogicalResourceId))?.ResourceType;

  const count = `${created.size} of ${total} resources created`;
  return pending === undefined ? count : `${count}; next: ${pending.replace('AWS::', '')}`;
}
