import type { App } from 'aws-cdk-lib';
import type { Config } from '../../src/config/schema.ts';
import { getStackName } from '../../src/core/deployed-names.ts';
import { NetworkStack } from '../network-stack.ts';
import type { Storage } from '../storage.ts';
import { MemberApi, type MemberApiProps } from './api.ts';
import { buildMemberApiProps } from './list.ts';

/** The API for members, in its own stack, so that it can be added and removed without touching a backup. */
export class MemberApiStack extends NetworkStack {
  readonly memberApi: MemberApi;

  constructor(app: App, config: Config, props: MemberApiProps) {
    const { network } = config;
    super(app, config, getStackName(network, 'MemberApi'), `Ledgerhold: the API of the members of ${network}`);
    this.memberApi = new MemberApi(this, 'MemberApi', props);
  }
}

/** Undefined if no member in the config has an account, or if `aws` is missing. */
export function createMemberApiStack(app: App, config: Config, storage: Storage): MemberApiStack | undefined {
  const named = buildMemberApiProps(config);
  return named === undefined ? undefined : new MemberApiStack(app, config, { ...named, storage });
}
