const OWN_DARS = new Set([
  'splice-amulet',
  'splice-amulet-name-service',
  'splice-dso-governance',
  'splice-util',
  'splice-util-batched-markers',
  'splice-util-token-standard-wallet',
  'splice-validator-lifecycle',
  'splice-wallet',
  'splice-wallet-payments',
]);

/**
 * Whether Splice's apps vet the DAR with this name, as their network demands. An operator vets the others, also those
 * of Splice's release, such as `splice-util-featured-app-proxies`. Source: `PackageVetting.scala`.
 */
export const isVettedBySplice = (name: string): boolean => OWN_DARS.has(name) || name.startsWith('splice-api-');
