import { createS3Versions } from '#aws/s3/versions.ts';
import { buildVaultOptions, createVaultPorts } from './vault-ports.ts';

/** Separate from `createVaultPorts`, so that the Lambdas that need no versions stay small. */
export const createVersionedVaultPorts: typeof createVaultPorts = (env) => {
  const ports = createVaultPorts(env);
  return { ...ports, vault: { ...ports.vault, versions: createS3Versions(buildVaultOptions(env)) } };
};
