import { expect, test } from '@jest/globals';
import { countPeople, formatAwsCaller } from '../../../src/core/aws/caller.ts';

const session = (role: string, name: string, localUser = 'root') =>
  formatAwsCaller(`arn:aws:sts::111111111111:assumed-role/${role}/${name}`, localUser);
const iamUser = (name: string) => formatAwsCaller(`arn:aws:iam::111111111111:user/staff/${name}`, 'root');

test.each([
  ['two sessions from machines with one user name', [session('OnCall', 'ann'), session('OnCall', 'bob')], 2],
  ['two IAM users', [iamUser('ann'), iamUser('bob')], 2],
  ['one person in two roles', [session('OnCall', 'ann@example.com'), session('Admin', 'Ann@example.com')], 1],
  ['one person on two machines', [session('OnCall', 'ann', 'root'), session('OnCall', 'ann', 'ec2-user')], 1],
  ['an IAM user and their session', [iamUser('ann'), session('OnCall', 'ann')], 1],
  ['sessions that SDKs have named', [session('A', 'aws-sdk-js-1767'), session('A', 'botocore-session-1768')], 1],
  ['two users of one instance', [session('A', 'i-0a1b2c', 'ann'), session('A', 'i-0a1b2c', 'bob')], 2],
  ['a session and a local name', [session('OnCall', 'ann'), 'root'], 1],
  ['two local names', ['ann', 'bob'], 2],
  ['nobody', [], 0],
])('approvals count %s', (_, actors, count) => {
  expect(countPeople(actors)).toBe(count);
});
