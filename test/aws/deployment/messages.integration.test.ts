import { PublishCommand, SNSClient } from '@aws-sdk/client-sns';
import { expect, test } from '@jest/globals';
import { mockClient } from 'aws-sdk-client-mock';
import { openLambdaMessageTopic } from '#aws/deployment/messages.ts';

test('staggered messages are spread over a minute, and others are sent at once', async () => {
  const sns = mockClient(SNSClient).resolves({});
  const waits: number[] = [];
  const topic = openLambdaMessageTopic('arn:aws:sns:eu-central-1:111111111111:m', async (ms) => void waits.push(ms));
  const message = { subject: 'subject', text: 'text' };

  await topic.publish(message);
  expect(waits).toEqual([]);

  for (let n = 0; n < 100; n++) await topic.publish(message, { isStaggered: true });
  expect(sns.calls()).toHaveLength(101);
  expect(Math.max(...waits)).toBeLessThan(60_000);
  // About 49 are expected, with a standard deviation of 2.4.
  expect(new Set(waits.map((ms) => Math.floor(ms / 1000))).size).toBeGreaterThan(25);
});

test('a message ends with the account and the Region of its stack', async () => {
  const sns = mockClient(SNSClient).resolves({});
  await openLambdaMessageTopic('arn:aws:sns:eu-west-1:111111111111:m').publish({ subject: 's', text: 'Cause\n' });

  const [sent] = sns.commandCalls(PublishCommand).map(({ args }) => args[0].input.Message);
  expect(sent).toMatch(/^Cause\n\nAccount 111111111111, Region eu-west-1\. .*AWS_REGION=eu-west-1\.\n$/);
});
