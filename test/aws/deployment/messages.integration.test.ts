import { SNSClient } from '@aws-sdk/client-sns';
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
