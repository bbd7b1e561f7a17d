import { type CloudFormationClient, paginateDescribeStacks, type Stack } from '@aws-sdk/client-cloudformation';

/** The stack that has this bucket as a second vault. Its name may begin with that of a CDK stage. Rejects with the SDK's error. */
export async function findSecondVaultStack(client: CloudFormationClient, bucket: string): Promise<Stack | undefined> {
  const pages = await Array.fromAsync(paginateDescribeStacks({ client }, {}));
  return pages
    .flatMap(({ Stacks = [] }) => Stacks)
    .filter(({ StackName = '', StackStatus }) => StackName.endsWith('-Second') && StackStatus !== 'DELETE_COMPLETE')
    .find(({ Outputs = [] }) => Outputs.some(({ OutputValue }) => `${OutputValue}/`.startsWith(`s3://${bucket}/`)));
}
