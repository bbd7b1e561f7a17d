import { type App, type Environment, Stack, Tags } from 'aws-cdk-lib';
import type { Config } from '../../src/config/schema.ts';
import { getNetworkTags } from './network-tags.ts';

/** A stack of a network. It is protected against deletion, and its resources have the config's tags. */
export class NetworkStack extends Stack {
  /** `env` defaults to the account and Region in the config's `aws` section. */
  constructor(app: App, { network, aws }: Config, name: string, description: string, env?: Environment) {
    const stackEnv = env ?? (aws && { account: aws.account, region: aws.region });
    super(app, name, { description, terminationProtection: true, ...(stackEnv && { env: stackEnv }) });
    const tags = { ...aws?.tags, ...getNetworkTags(network) };
    for (const [key, value] of Object.entries(tags)) Tags.of(this).add(key, value);
  }
}
