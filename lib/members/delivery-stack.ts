import type { App } from 'aws-cdk-lib';
import type { Config } from '../../src/config/schema.ts';
import { getStackName } from '../../src/core/deployed-names.ts';
import type { Watch } from '../alarms/watch.ts';
import { NetworkStack } from '../network-stack.ts';
import type { Storage } from '../storage.ts';
import { Delivery } from './delivery.ts';
import { getMemberAccounts, listDisabledMembers } from './list.ts';

/** Whether any member has an AWS account, and so gets deliveries from AWS. */
export const hasMembersWithAwsAccount = ({ members = [] }: Pick<Config, 'members'>): boolean =>
  members.some((member) => 'account' in member);

/** Delivers files to members, in its own stack, which is added with the first member. */
export class DeliveryStack extends NetworkStack {
  readonly delivery: Delivery;

  constructor(app: App, config: Config, shared: { readonly storage: Storage; readonly watch: Watch }) {
    const { network } = config;
    super(app, config, getStackName(network, 'Delivery'), `Ledgerhold: deliveries to the members of ${network}`);
    this.delivery = new Delivery(this, 'Delivery', {
      ...shared,
      accounts: getMemberAccounts(config),
      off: listDisabledMembers(config),
    });
  }
}
