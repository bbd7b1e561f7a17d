import type { Encryption } from '#core/ports.ts';

/** Stores bytes unencrypted. Only for `encryption: none` in the config, which gives a warning. */
export const noEncryption: Encryption = { encoding: undefined, filter: () => (source) => source };
