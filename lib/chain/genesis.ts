import { readFileSync } from 'node:fs';
import { Annotations } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import type { GenesisList } from '../../lambdas/export-range/contract.ts';
import { getErrorMessage } from '../../src/core/errors.ts';

/**
 * Reads the chain's genesis file for the Lambda that verifies the validators' seals. An unreadable file causes only a
 * warning, as in a local run.
 */
export function readGenesisFileOrWarn(scope: Construct, file: string): GenesisList | undefined {
  try {
    const genesis = readFileSync(file, 'utf8');
    JSON.parse(genesis);
    return { genesis };
  } catch (error) {
    Annotations.of(scope).addWarningV2(
      'ledgerhold:genesis',
      `the validators’ seals are not checked: ${getErrorMessage(error)}`,
    );
    return undefined;
  }
}
