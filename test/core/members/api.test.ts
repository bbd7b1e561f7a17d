import { expect, test } from '@jest/globals';
import { DestinationRequest } from '#core/members/api.ts';

test.each([
  ['eu-central-1', true],
  ['us-gov-west-1', true],
  ['eusc-de-east-1', true],
  ['frankfurt', false],
  ['eu-central-1.example.com', false],
])('registering a consortium member’s bucket validates the Region name (%s, valid: %s)', (region, isAccepted) => {
  expect(DestinationRequest.safeParse({ bucket: 'bank-a', region }).success).toBe(isAccepted);
});
