import { DescribeSecurityGroupsCommand } from '@aws-sdk/client-ec2';
import { createEc2Deps } from '../volumes/deps.ts';

/** A Lambda must import this statically, or its bundle gets all of EC2. */
export const describeSecurityGroup = (region: string, id: string): Promise<unknown> =>
  createEc2Deps(region).ec2WithoutRetries.send(new DescribeSecurityGroupsCommand({ GroupIds: [id] }));
