/**
 * What to do with this file:
 *   1. `npm pack` in a checkout of Ledgerhold, and put the name of the file it writes below
 *   2. `ledgerhold lightning setup --node shop` on the node's machine: it prints the pin
 *   3. put your own values below, then `npx cdk deploy --no-rollback` in this folder. If the installation fails, so does the
 *      deployment; the instance stays, and its /var/log/cloud-init-output.log says why
 *   4. `ledgerhold lightning setup --replica HOST:9740=PIN` on the node's machine, with the host and pin that the outputs
 *      lead to
 */
import { App } from 'aws-cdk-lib';
import { ReplicaStack } from './replica-stack.ts';

new ReplicaStack(new App(), 'LightningReplica', {
  env: { account: '111111111111', region: 'eu-central-1' },
  package: '../../ledgerhold-0.13.0.tgz',
  node: { name: 'shop', pin: 'put-the-pin-of-the-node-here' },
  from: '203.0.113.7/32',
  recipient: 'age1-put-your-recipient-here',
});
