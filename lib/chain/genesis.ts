import { readFileSync } from 'node:fs';
import { Annotations } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import type { GenesisList } from '../../lambdas/export-range/contract.ts';
import { messageOf } from '../../src/core/errors.ts';

/**
 * The chain's genesis, for the Lambda that checks who committed its blocks. A file that cannot be read is a warning, as it is for
 * a run on one machine.
 */
export function genesisList(scope: Construct, file: string): GenesisList | undefined {
  try {
    const genesis = readFileSync(file, 'utf8');
    JSON.parse(genesis);
    return { genesis };
  } catch (error) {
    Annotations.of(scope).addWarningV2(
      'ledgerhold:genesis',
      `the validators’ seals are not checked: ${messageOf(error)}`,
    );
    return undefined;
  }
}
