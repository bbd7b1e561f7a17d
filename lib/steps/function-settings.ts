/** The route from the config to a function's bundle. No construct on the way names a setting. */

import type { Construct } from 'constructs';
import { getMachineSchedules } from '#config/aws/watched-machines.ts';
import type { Config } from '#config/schema.ts';
import { readBack, selectReadBackSettings } from '#lambdas/read-back/contract.ts';
import { retainNode, selectRetainPolicy } from '#lambdas/retain-node/contract.ts';
import { selectCaptureSettings, startCapture } from '#lambdas/start-capture/contract.ts';

/** By the name of a step: what its contract has selected from the config. */
export type FunctionSettings = Readonly<Record<string, object>>;

const CONTEXT_KEY = 'ledgerhold:function-settings';

/** The settings of the functions of `LedgerBackup`. */
export const selectFunctionSettings = (config: Config): FunctionSettings => ({
  [startCapture.name]: selectCaptureSettings(config),
  [retainNode.name]: { ...selectRetainPolicy(config), machines: getMachineSchedules(config) },
  [readBack.name]: selectReadBackSettings(config),
});

/** Offers the settings to every `StepLambda` in `scope`. Call it before the scope has children. */
export function provideFunctionSettings(scope: Construct, settings: FunctionSettings = {}): void {
  scope.node.setContext(CONTEXT_KEY, settings);
}

export const findFunctionSettings = (scope: Construct, stepName: string): object | undefined =>
  scope.node.tryGetContext(CONTEXT_KEY)?.[stepName];
