import type { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { createTokenSecret } from '#aws/secrets/token-secret.ts';
import { getTokenSecretName } from '#core/aws/deployed-names.ts';
import type { CaptureOrder } from '#core/ports.ts';
import { createTokenCache, type TokenCache } from '#io/http/token-cache.ts';

/** Gives each node a cache for the life of this Lambda. Those in `nodesWithSecret` also keep their token beyond it. */
export function createNodeTokenCaches(
  secrets: SecretsManagerClient,
  nodesWithSecret: readonly string[],
): (order: Pick<CaptureOrder, 'network' | 'node'>) => TokenCache {
  const caches = new Map<string, TokenCache>();

  return ({ network, node }) => {
    const hasSecret = nodesWithSecret.includes(node);
    const store = hasSecret ? createTokenSecret(secrets, getTokenSecretName(network, node)) : undefined;
    return caches.getOrInsertComputed(node, () => createTokenCache({ store, isUnattended: true }));
  };
}
