import type { App } from 'aws-cdk-lib';
import type { Config } from '../../src/config/schema.ts';
import { getStackName } from '../../src/core/deployed-names.ts';
import { NetworkStack } from '../network-stack.ts';
import type { Storage } from '../storage.ts';
import { buildReportsProps, Reports } from './reports.ts';

/** Scheduled reports, in their own stack, so that they can be added and removed alone. Undefined without `aws.reports`. */
export function createReportsStack(app: App, config: Config, storage: Storage): NetworkStack | undefined {
  const props = buildReportsProps(config);
  if (props === undefined) return undefined;
  const { network } = config;
  const stack = new NetworkStack(app, config, getStackName(network, 'Reports'), `Ledgerhold: reports of ${network}`);
  new Reports(stack, 'Reports', { ...props, storage });
  return stack;
}
