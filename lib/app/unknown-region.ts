import type { Construct } from 'constructs';
import { isRegionKnown } from '../network/known-region.ts';
import type { Remark } from './remarks.ts';

/**
 * The config of a stack without `env` has only a stand-in for its Region. Without `--region`, a printed command uses the
 * profile's Region, as `cdk deploy` does.
 */
export function omitUnknownRegion(scope: Construct, remarks: readonly Remark[]): readonly Remark[] {
  if (isRegionKnown(scope)) return remarks;
  return remarks.map((remark) => ({ ...remark, text: remark.text.replace(/ --region [\w-]+/g, '') }));
}
