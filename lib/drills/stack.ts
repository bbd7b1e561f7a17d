import { type App, Stack, Token } from 'aws-cdk-lib';
import type { Config } from '../../src/config/schema.ts';
import { getStackName } from '../../src/core/deployed-names.ts';
import { NetworkStack } from '../network-stack.ts';
import { Drills, type DrillsProps } from './drills.ts';

/** Drills of a network's nodes, in their own stack, so that they can be added and removed alone. */
export class DrillStack extends NetworkStack {
  readonly drills: Drills;

  constructor(app: App, config: Config, props: DrillsProps) {
    const { network } = config;
    super(app, config, getStackName(network, 'Drills'), `Ledgerhold: drills of ${network}`);
    const { keyArn } = props.storage.envelopeKey;
    // Export the key even if unused: CloudFormation cannot remove an export while a deployed stack still imports it.
    if (Token.isUnresolved(keyArn)) Stack.of(props.storage).exportValue(keyArn);
    this.drills = new Drills(this, 'Drills', props);
  }
}
