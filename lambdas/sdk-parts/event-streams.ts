/**
 * Replaces the SDK's event streams in every bundle (`lib/bundler.ts`). Only S3 Select uses them, and no step calls it.
 */
export const resolveEventStreamSerdeConfig = <Config>(config: Config): Config => config;

export const eventStreamSerdeProvider = (): never => throwNotBundled();

export class EventStreamSerde {
  constructor() {
    throwNotBundled();
  }
}

function throwNotBundled(): never {
  throw new Error('event streams are left out of the bundles');
}
