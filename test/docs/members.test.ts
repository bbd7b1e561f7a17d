import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { buildMemberBucketPolicy, buildMemberKeyStatement } from '#core/members/policy.ts';

const page = readFileSync(join(import.meta.dirname, '../../spec/consortium.md'), 'utf8');
const access = { network: 'acme', member: 'bank-a', operatorAccount: '111111111111', bucket: 'b' };

describe('spec/consortium.md', () => {
  test('spec/consortium.md lists every statement of a member’s bucket policy, with its exact actions', () => {
    const rows = [...page.matchAll(/^\| `(\w+)` \| ([^|]*) \| [^|]*\w[^|]* \|$/gm)];
    const documented = rows.map(([, sid, actions = '']) => ({
      sid,
      actions: actions.match(/(?<=`)[a-z0-9]+:[\w*]+/g) ?? actions,
    }));
    const { Statement } = buildMemberBucketPolicy({ ...access, reads: true });
    const adds = Statement.find(({ Sid }) => Sid === 'DeliveryDoesNothingElse')?.NotAction;
    expect(documented).toEqual(
      Statement.map(({ Sid, Action, NotAction }) => ({
        sid: Sid,
        actions: NotAction ? 'all but these' : Sid === 'DeliveryGoesNowhereElse' ? 'these' : [Action].flat(),
      })),
    );
    const allowed = Statement.filter(({ Effect }) => Effect === 'Allow').flatMap(({ Action }) => Action);
    expect(adds).toEqual(allowed);
  });

  test('spec/consortium.md lists the KMS permissions that a consortium member must grant', () => {
    const { Sid, Action } = buildMemberKeyStatement(access, 'eu-central-1');
    expect(page.replaceAll('\n', ' ')).toContain(
      `\`${Sid}\`, with ${[Action]
        .flat()
        .map((each) => `\`${each}\``)
        .join(' and ')}`,
    );
  });
});
