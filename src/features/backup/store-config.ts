import { createHmac, randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { omitRecoveryMark } from '#config/aws/recovery-mark.ts';
import { formatConfig } from '#config/yaml/format.ts';
import { parseWithSourceMap } from '#config/yaml/source-map.ts';
import { maskSecrets } from '#config/yaml/without-secrets.ts';
import { LedgerholdError } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import { readAllBytes } from '#io/streams/chunks.ts';
import { writeFileAtomically } from '#io/system/replace-file.ts';
import { readTextFile } from '#io/system/text-file.ts';
import { findStateFolders, writeInStateFolder } from '#local/state/state-folder.ts';
import { type ConfigContent, storeConfig } from '#vault/records/configs.ts';
import { formatRecoveryPage, getRecoveryPagePath, REHEARSAL_HEADING } from '../shared/advice/recovery-page.ts';
import { removeSpliceInstallations } from '../shared/advice/splice-page.ts';
import { type LoadedConfig, openEncryption, openSigner } from '../shared/config.ts';
import type { Context } from '../shared/context.ts';
import { createWarningReporter } from './warn.ts';

/** Stores the config after a backup, if it has changed. A failure is only a warning, because the backup stands. */
export async function storeConfigOrWarn(ctx: Context): Promise<void> {
  const warn = createWarningReporter(ctx);
  const { network, nodes } = ctx.config;
  try {
    const root = omitRecoveryMark(parseWithSourceMap('', ctx.configText).root as object);
    const about = { network, nodes: nodes.map(({ name }) => name), storedAt: toInstant(ctx.clock.now()) };
    const config = { ...about, ...(await toConfigContent(ctx, root)) };

    const isNew = await storeConfig(await ctx.openVault(), await openSigner(ctx), config);
    if (isNew && (await isRecoveryPageOutdated(ctx))) {
      const command = ctx.formatCommand(['init', '--page']);
      warn(`${getRecoveryPagePath(ctx)} does not match the config. Run \`${command}\`, and replace your offline copy.`);
    }
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    warn(`the config was not stored in the vault, so keep a copy of it: ${error.message}. ${error.remedy}`);
  }
}

async function toConfigContent(ctx: Context, root: object): Promise<ConfigContent> {
  const { document, omitted } = maskSecrets(root);
  const encrypted = omitted.length === 0 ? undefined : await encryptConfig(ctx, root);
  return { text: formatConfig(document), omitted, ...(encrypted && { encrypted }) };
}

/** Encrypts the config like a backup. Undefined with `encryption: none`. */
async function encryptConfig(ctx: Context, root: object): Promise<ConfigContent['encrypted']> {
  const encryption = await openEncryption(ctx);
  if (encryption.encoding === undefined) return undefined;
  const text = formatConfig(root);
  const encrypt = encryption.filter({ network: ctx.config.network, content: 'config' });
  const encrypted = await readAllBytes(encrypt(Readable.from([Buffer.from(text)])));
  const mac = createHmac('sha256', await readMacKey(ctx))
    .update(`ledgerhold/config/1\n${text}`)
    .digest('hex');
  return { encoding: encryption.encoding, data: encrypted.toString('base64'), mac };
}

/**
 * A secret of this machine: with a plain digest, a reader of the vault could guess a password. Another key only makes
 * the config be stored once more, so a random one will do if none can be read or kept.
 */
export async function readMacKey({ config, path, secrets }: LoadedConfig): Promise<string> {
  const random = randomBytes(32).toString('hex');
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a random key only stores the config once more
  if (config.signing.keyFile !== undefined) return readTextFile(path(config.signing.keyFile)).catch(() => random);
  const folder = findStateFolders(path('.'), config.network, secrets.env).current;
  const file = join(folder, 'config-mac-key');
  return writeInStateFolder(folder, async () => {
    if (!existsSync(file)) await writeFileAtomically(file, random);
    return readTextFile(file);
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a random key only stores the config once more
  }).catch(() => random);
}

/** False if the page is not beside the config. */
async function isRecoveryPageOutdated(ctx: Context): Promise<boolean> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it only adds a reminder
  const page = await readTextFile(getRecoveryPagePath(ctx)).catch(() => undefined);
  const getFacts = (text: string) =>
    removeSpliceInstallations(text).split(`\n${REHEARSAL_HEADING}`, 1).join().replace(/\s/g, '');
  return page !== undefined && getFacts(page) !== getFacts(await formatRecoveryPage(ctx));
}
