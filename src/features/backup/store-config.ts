import { removeSecrets } from '../../config/without-secrets.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { toInstant } from '../../core/names.ts';
import { readTextFile } from '../../io/text-file.ts';
import { storeConfig } from '../../vault/configs.ts';
import { openSigner } from '../shared/config.ts';
import type { Context } from '../shared/context.ts';
import { formatRecoveryPage, getRecoveryPagePath } from '../shared/recovery-page.ts';
import { createWarningReporter } from './warn.ts';

/** Stores the config after a backup, if it has changed. A failure is only a warning, because the backup stands. */
export async function storeConfigOrWarn(ctx: Context): Promise<void> {
  const warn = createWarningReporter(ctx);
  const { network, nodes } = ctx.config;
  try {
    const isNew = await storeConfig(await ctx.openVault(), await openSigner(ctx), {
      network,
      nodes: nodes.map(({ name }) => name),
      storedAt: toInstant(ctx.clock.now()),
      ...removeSecrets(ctx.configText),
    });
    if (isNew && (await isRecoveryPageOutdated(ctx))) {
      const command = ctx.formatCommand(['init', '--page']);
      warn(
        `${getRecoveryPagePath(ctx)} names another vault or key. Run \`${command}\`, and replace your offline copy.`,
      );
    }
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    warn(`the config was not stored in the vault, so keep a copy of it: ${error.message}. ${error.remedy}`);
  }
}

/** False if the page is not beside the config. */
async function isRecoveryPageOutdated(ctx: Context): Promise<boolean> {
  const page = await readTextFile(getRecoveryPagePath(ctx)).catch(() => undefined);
  return page !== undefined && page.replace(/\s/g, '') !== (await formatRecoveryPage(ctx)).replace(/\s/g, '');
}
