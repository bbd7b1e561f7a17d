import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from '@jest/globals';
import type { App } from 'aws-cdk-lib';
import { ManagedPolicy, PolicyStatement, Role } from 'aws-cdk-lib/aws-iam';
import { createExampleApp, renderPermissionsPage } from '#scripts/document-permissions.ts';
import { listRolePermissions } from '#scripts/role-permissions.ts';

let app: App;
beforeAll(() => {
  app = createExampleApp({ recoveryWorkflow: true, intermediateCopies: true });
});

const unexplained = (of: App) =>
  listRolePermissions(of).flatMap(({ name, statements, foreign }) => [
    ...statements.filter(({ because }) => because === undefined).map(({ statement }) => ({ name, statement })),
    ...foreign.map((policy) => ({ name, policy: JSON.stringify(policy) })),
  ]);

describe('the permissions of a deployed network', () => {
  test('every IAM permission is documented with its reason (npm run generate)', () => {
    const page = readFileSync(join(import.meta.dirname, '../../spec/permissions.md'), 'utf8');
    expect(page).toBe(renderPermissionsPage(app));
    expect(page).not.toContain('<undefined>');
  });

  test('every IAM permission in the CDK stacks has a documented reason', () => {
    expect(unexplained(app)).toEqual([]);
    expect(listRolePermissions(app).length).toBeGreaterThanOrEqual(8);
  });

  test('the recovery workflow may decrypt the secrets of a config file, but only through Secrets Manager', () => {
    const statements = listRolePermissions(app).find(({ name }) => name === 'Recovery/Loop')?.statements ?? [];
    const listWith = (text: string) => statements.filter(({ statement }) => JSON.stringify(statement).includes(text));
    expect(JSON.stringify(listWith('GetSecretValue'))).toContain('secret:participant-db-AbCdEf');
    expect(listWith('"kms:ViaService":"secretsmanager.')).toMatchObject([{ statement: { Action: 'kms:Decrypt' } }]);
  });

  test('IAM policies have no wildcard actions, and wildcard resources only where AWS requires them', () => {
    const statements = listRolePermissions(app).flatMap(({ name, statements: own }) =>
      own.map(({ statement }) => ({ name, actions: [statement.Action].flat(), on: [statement.Resource].flat() })),
    );
    expect(statements.filter(({ actions }) => actions.some((action) => action.includes('*')))).toEqual([]);
    const anything = statements.filter(({ on }) => on.includes('*')).flatMap(({ actions }) => actions);
    expect(
      anything.filter(
        (action) =>
          !/^(logs|xray):|^rds:Describe|^ec2:Describe(NetworkInterfaces|SecurityGroups|Subnets)$|^ec2:(Create|Delete)NetworkInterface$|^ec2:(Assign|Unassign)PrivateIpAddresses$|^ecr:GetAuthorizationToken$|^lambda:GetAccountSettings$/.test(
            action,
          ),
      ),
    ).toEqual([]);
  });

  test('the permissions docs check finds an IAM permission or policy that has no documented reason', () => {
    const spoilt = createExampleApp();
    const role = spoilt.node
      .findAll()
      .find((each): each is Role => each instanceof Role && /PollCapture/.test(each.node.path));
    role?.addToPolicy(new PolicyStatement({ actions: ['s3:DeleteObject'], resources: ['*'] }));
    role?.addManagedPolicy(ManagedPolicy.fromAwsManagedPolicyName('AdministratorAccess'));
    expect(unexplained(spoilt)).toMatchObject([
      { name: 'Steps/PollCapture', statement: { Action: 's3:DeleteObject' } },
      { name: 'Steps/PollCapture', policy: expect.stringContaining('AdministratorAccess') },
    ]);
  });
});
