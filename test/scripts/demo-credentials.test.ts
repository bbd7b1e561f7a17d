import { expect, test } from '@jest/globals';
import { checkCredentialsLast } from '#scripts/demo-aws/credentials.ts';

const NOW = new Date(0);
const IN_ENVIRONMENT = { AWS_ACCESS_KEY_ID: 'key' };
const lasting = (hours: number) => ({
  accessKeyId: 'key',
  sessionToken: 'token',
  expiration: new Date(hours * 3_600_000),
});

test('the trial accepts credentials that outlast it', () => {
  expect(checkCredentialsLast({ accessKeyId: 'key' }, IN_ENVIRONMENT, NOW)).toBeUndefined();
  expect(checkCredentialsLast(lasting(8), IN_ENVIRONMENT, NOW)).toBeUndefined();
});

test('the trial refuses credentials that expire before its removal, and cannot be renewed', () => {
  expect(() => checkCredentialsLast(lasting(1), IN_ENVIRONMENT, NOW)).toThrow('expire at 1970-01-01T01:00');
});

test('the trial warns of temporary credentials whose end it cannot know', () => {
  expect(checkCredentialsLast(lasting(1), {}, NOW)).toMatch(/temporary/);
  expect(checkCredentialsLast({ ...lasting(1), expiration: undefined }, IN_ENVIRONMENT, NOW)).toMatch(/temporary/);
});
