import type { Config } from '../../config/schema.ts';
import { quoteShellArg } from '../../core/shell-quote.ts';
import { type LoadedConfig, openSigner } from './config.ts';
import { formatVaultLocation } from './vaults.ts';

/** The page beside the config that its owner keeps offline. */
export const getRecoveryPagePath = ({ configFile, path }: PageSource): string =>
  path(`${configFile.replace(/^.*\/|\.ya?ml$/g, '')}-recovery.txt`);

export type PageSource = Pick<LoadedConfig, 'configFile' | 'path'> & {
  readonly config: Pick<Config, 'vault' | 'secondVault' | 'encryption' | 'signing'>;
  /** The signing key's, where that key may be out of reach. Default: read from the key. */
  readonly fingerprint?: string | undefined;
};

/** What a person needs on a new machine. It has no secret, and changes only with a vault or a key. */
export async function formatRecoveryPage(source: PageSource): Promise<string> {
  const { vault, secondVault, encryption } = source.config;
  const address = formatVaultLocation(vault, source.path);
  const fingerprint = source.fingerprint ?? (await (await openSigner(source)).fingerprint());
  const recipients = encryption === 'none' ? [] : (encryption.recipients ?? []);
  const kms = encryption === 'none' ? undefined : encryption.kms;
  const identity = recipients.length > 0 ? ' --identity identity.txt' : '';
  return [
    'LEDGERHOLD: RESTORE ON A NEW MACHINE',
    '',
    'Keep this page offline, with the decryption key and a login for the vault. It has no secret.',
    'After you change a vault or a key, write it again with `ledgerhold init --page`.',
    '',
    `Vault           ${address}`,
    ...(secondVault === undefined ? [] : [`Second vault    ${formatVaultLocation(secondVault, source.path)}`]),
    `Signing key     ${fingerprint}`,
    ...recipients.map((each) => `Encrypted to    ${each}`),
    ...(kms === undefined ? [] : [`Encrypted by    ${kms}`]),
    '',
    'Install Ledgerhold, and run this in an empty folder. It fetches your config, and prints the next command:',
    '',
    `  ledgerhold init --vault ${quoteShellArg(address)} --public-key ${fingerprint}${identity}`,
    '',
    ...(secondVault === undefined ? [] : ['If the vault is lost, give the address of the second vault.']),
    'Do not run `ledgerhold init` without --vault: it makes a new key, which opens none of your backups.',
    '',
  ].join('\n');
}
