import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda';
import * as z from 'zod';
import { MessageTest, WATCHDOG_OUTPUT } from '#core/checks/messages.ts';
import { defineError } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { callAws, type ErrorRules } from '../clients/translate-error.ts';
import { readStackOutputs } from './stack-config.ts';

/** The deployed watchdog cannot be invoked, has failed, or is too old to send a test message. */
export const WatchdogUnavailable = defineError('WatchdogUnavailable', 'external');

const Answer = z.object({ test: MessageTest.optional(), errorMessage: z.string().optional() });

interface TestRequest {
  readonly stack: string;
  readonly region: string;
  readonly network: string;
  readonly sender: string;
}

/** Has a stack's watchdog send a test message. Rejects with `WatchdogUnavailable` or `StackUnreadable`. */
export async function requestTestMessage({ stack, region, network, sender }: TestRequest): Promise<MessageTest> {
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
  const input = { network, snapshots: false, ofNetwork: false, keys: [], nodes: [], test: { sender } };
  const command = new InvokeCommand({ FunctionName, Payload: Buffer.from(JSON.stringify(input)) });
  const lambda = createAwsClient(LambdaClient, buildClientOptions(region));
  const { Payload = [] } = await callAws(rules, () => lambda.send(command)).finally(() => lambda.destroy());

  const { test, errorMessage } = Answer.safeParse(tryParseJson(Buffer.from(Payload).toString())).data ?? {};
  if (test !== undefined) return test;
  throw new WatchdogUnavailable(
    `the watchdog of ${stack} has failed: ${errorMessage ?? 'its answer cannot be read'}`,
    'Read its log in CloudWatch, and use the version of Ledgerhold with which the stack was deployed.',
  );
}
