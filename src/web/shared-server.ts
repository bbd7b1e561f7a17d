import type { ConsoleConfig } from '#config/sections/console.ts';
import { createIdentityProvider } from '#features/console/people.ts';
import { openVaultConsole } from '#features/console/vault-console.ts';
import { type ListenAddress, type Listener, startListener } from '#features/serve/listener.ts';
import type { Context } from '#features/shared/context.ts';
import { describeError } from '#features/shared/errors/describe-error.ts';
import { logWarning } from '#features/shared/log.ts';
import { createConsoleApp } from './app.ts';
import { getBasePath, loadAssets } from './assets.ts';
import { CALLBACK_PATH, createOidcSignIn } from './oidc-sign-in.ts';

/** Hosts a team's console beside the scheduler. Never rejects, because backups matter more: it warns instead. */
export async function startSharedConsole(
  ctx: Context,
  config: ConsoleConfig,
  address: ListenAddress,
): Promise<Listener | undefined> {
  const warn = (what: string, error: unknown) => {
    const { message, remedy } = describeError(error);
    logWarning(ctx, `${what}: ${message}. ${remedy} Backups go on.`);
  };
  try {
    const base = getBasePath(config.url);
    const provider = createIdentityProvider(ctx, config, `${new URL(config.url).origin}${base}${CALLBACK_PATH}`);
    const service = await openVaultConsole(ctx, { allowActions: true });
    const app = createConsoleApp(service, createOidcSignIn(ctx, config, provider), await loadAssets(base), base);
    const listener = await startListener(ctx, app.fetch, address, {
      subject: 'console',
      option: '--console-listen',
      describe: (origin) => `the console is at ${config.url}, and listens at ${origin}`,
    });
    void provider.begin(false).catch((error: unknown) => warn('nobody can sign in to the console', error));
    return {
      async close() {
        await listener.close();
        await service.waitUntilIdle();
      },
    };
  } catch (error) {
    warn('no console', error);
    return undefined;
  }
}
