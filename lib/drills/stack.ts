import { type App, Stack, Token } from 'aws-cdk-lib';
import { getDrilledNodes } from '../../src/config/drilled-nodes.ts';
import type { Config } from '../../src/config/schema.ts';
import { getStackName } from '../../src/core/deployed-names.ts';
import type { Watch } from '../alarms/watch.ts';
import { NetworkStack } from '../network-stack.ts';
import type { Storage } from '../storage.ts';
import { Drills } from './drills.ts';

/** Drills of a network's nodes, in their own stack, so that they can be added and removed alone. */
export class DrillStack extends NetworkStack {
  readonly drills: Drills;

  constructor(app: App, config: Config, shared: { readonly storage: Storage; readonly watch: Watch }) {
    const { network, aws } = config;
    super(app, config, getStackName(network, 'Drills'), `Ledgerhold: drills of ${network}`);
    const { keyArn } = shared.storage.envelopeKey;
    // Export the key even if unused: CloudFormation cannot remove an export while a deployed stack still imports it.
    if (Token.isUnresolved(keyArn)) Stack.of(shared.storage).exportValue(keyArn);
    const { every: everyDays = 0, open: decrypts = false } = aws?.drills ?? {};
    this.drills = new Drills(this, 'Drills', { ...shared, nodes: getDrilledNodes(config), everyDays, decrypts });
  }
}
