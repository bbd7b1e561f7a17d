import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda';
import * as z from 'zod';
import { MessageTest, SubscribedTopic, WATCHDOG_OUTPUT } from '#core/checks/messages.ts';
import { defineError } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { callAws, type ErrorRules } from '../clients/translate-error.ts';
import { readStackOutputs } from './stack-config.ts';

/** The deployed watchdog cannot be invoked, has failed, or is too old for the request. */
export const WatchdogUnavailable = defineError('WatchdogUnavailable', 'external');

const Topics = z.array(SubscribedTopic);

interface WatchdogAddress {
  readonly stack: string;
  readonly region: string;
  readonly network: string;
}

/** Has a stack's watchdog send a test message. Rejects with `WatchdogUnavailable` or `StackUnreadable`. */
export const requestTestMessage = ({ sender, ...address }: WatchdogAddress & { readonly sender: string }) =>
  invokeWatchdog(address, { test: { sender } }, z.object({ test: MessageTest, topics: Topics.optional() }));

/** Has a stack's watchdog list its topics. Rejects with `WatchdogUnavailable` or `StackUnreadable`. */
export const requestTopics = async (address: WatchdogAddress): Promise<SubscribedTopic[]> =>
  (await invokeWatchdog(address, { listsTopics: true }, z.object({ topics: Topics }))).topics;

async function invokeWatchdog<T>(
  { stack, region, network }: WatchdogAddress,
  request: object,
  Answer: z.ZodType<T>,
): Promise<T> {
  const [FunctionName] = await readStackOutputs(stack, region, WATCHDOG_OUTPUT);
  if (FunctionName === undefined)
    throw new WatchdogUnavailable(`the stack ${stack} sends no messages`, 'Deploy it with this version of Ledgerhold.');

  const rules: ErrorRules = {
    toError: ({ reason }) =>
      new WatchdogUnavailable(
        `the watchdog of ${stack} cannot be invoked: ${reason}`,
        'Use a role with `grantBackup` or `grantRestore`, or allow lambda:InvokeFunction on it.',
      ),
  };
  const input = { network, snapshots: false, ofNetwork: false, keys: [], nodes: [], ...request };
  const command = new InvokeCommand({ FunctionName, Payload: Buffer.from(JSON.stringify(input)) });
  const lambda = createAwsClient(LambdaClient, buildClientOptions(region));
  const { Payload = [] } = await callAws(rules, () => lambda.send(command)).finally(() => lambda.destroy());

  const payload = tryParseJson(Buffer.from(Payload).toString());
  const answer = Answer.safeParse(payload);
  if (answer.success) return answer.data;

  const { errorMessage } = Object(payload);
  throw new WatchdogUnavailable(
    `the watchdog of ${stack} has failed: ${errorMessage ?? 'its answer cannot be read'}`,
    'Read its log in CloudWatch, and use the version of Ledgerhold with which the stack was deployed.',
  );
}
