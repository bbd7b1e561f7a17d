import { Stack, Token } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import type { Remark } from './remarks.ts';

export const isRegionKnown = (scope: Construct): boolean => !Token.isUnresolved(Stack.of(scope).region);

/**
 * The config of a stack without `env` has only a stand-in for its Region. Without `--region`, a printed command uses the
 * profile's Region, as `cdk deploy` does.
 */
export function omitUnknownRegion(scope: Construct, remarks: readonly Remark[]): readonly Remark[] {
  if (isRegionKnown(scope)) return remarks;
  return remarks.map((remark) => ({ ...remark, text: remark.text.replace(/ --region [\w-]+/g, '') }));
}
