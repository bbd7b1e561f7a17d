import { type App, type Environment, Stack, Tags } from 'aws-cdk-lib';
import type { Config } from '#config/schema.ts';
import { addNetworkTags } from './network-tags.ts';

/** The default of `Tags.of(…).add`. Of two tags with one key, the later one then wins. */
const TAG_PRIORITY = 100;

/** A stack of a network. It is protected against deletion, and its resources have the config's tags. */
export class NetworkStack extends Stack {
  /** `env` defaults to the account and Region in the config's `aws` section. */
  constructor(app: App, { network, aws }: Config, name: string, description: string, env?: Environment) {
    const stackEnv = env ?? (aws && { account: aws.account, region: aws.region });
    super(app, name, { description, terminationProtection: true, ...(stackEnv && { env: stackEnv }) });
    for (const [key, value] of Object.entries(aws?.tags ?? {})) Tags.of(this).add(key, value);
    addNetworkTags(this, network, TAG_PRIORITY);
  }
}
