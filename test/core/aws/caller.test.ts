import { expect, test } from '@jest/globals';
import { countPeople, formatAwsCaller } from '#core/aws/caller.ts';

const session = (role: string, name: string, localUser = 'root') =>
  formatAwsCaller(`arn:aws:sts::111111111111:assumed-role/${role}/${name}`, localUser);
const ofRole = (name: string) => session('OnCall', name);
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
  ['one person with a named and an unnamed session', [session('A', 'ann'), session('B', 'aws-sdk-js-1767')], 1],
  ['an IAM user and the role of their instance', [iamUser('ann'), session('A', 'i-0a1b2c', 'ec2-user')], 1],
  ['an IAM user and their mail address', [iamUser('ann'), session('Sso', 'Ann@example.com')], 1],
  ['namesakes in two companies', [session('Sso', 'ann@example.com'), session('Sso', 'ann@example.org')], 2],
  ['sessions that a script has named by the time', ['ann-1767000000', 'ann-1767000060'].map(ofRole), 1],
  ['sessions of Granted', [`gntd-${'a'.repeat(27)}`, `gntd-${'b'.repeat(27)}`].map(ofRole), 1],
  ['two ECS tasks', ['ab'.repeat(16), 'cd'.repeat(16)].map(ofRole), 1],
  ['two pods on EKS', [crypto.randomUUID(), crypto.randomUUID()].map((id) => ofRole(`eks-prod-shell-${id}`)), 1],
  ['a local name and another user of an instance', ['ann', session('A', 'i-0a1b2c', 'bob')], 2],
  ['a local name and its unnamed session', ['Ann', session('A', 'aws-sdk-js-1767', 'Ann')], 1],
  ['two local names', ['ann', 'bob'], 2],
  ['nobody', [], 0],
])('approvals count %s', (_, actors, count) => {
  expect(countPeople(actors)).toBe(count);
});
