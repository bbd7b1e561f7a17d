import { RemovalPolicies } from 'aws-cdk-lib';
import { Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import { addRolePermission } from '../permissions/grants.ts';
import { MemberApi, type MemberApiProps } from './api.ts';

/**
 * The members' API in a stack that an early release may have deployed. That made `LogsRole` the logging role of all APIs
 * in the Region, and retained the role but not its policy. Dropping it from the template would end all their logs.
 */
export class UpgradedMemberApi extends MemberApi {
  constructor(scope: Construct, id: string, props: MemberApiProps) {
    super(scope, id, props);
    const role = new Role(this, 'LogsRole', { assumedBy: new ServicePrincipal('apigateway.amazonaws.com') });
    const writes = ['CreateLogGroup', 'CreateLogStream', 'PutLogEvents'];
    const reads = ['DescribeLogGroups', 'DescribeLogStreams', 'GetLogEvents', 'FilterLogEvents'];
    addRolePermission(role, {
      because: 'It may be the account’s logging role, and API Gateway accepts none with fewer rights.',
      actions: [...writes, ...reads].map((action) => `logs:${action}`),
      resources: ['*'],
    });
    RemovalPolicies.of(role).retain();
  }
}
