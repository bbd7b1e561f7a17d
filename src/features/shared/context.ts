import { omitSecretVariables } from '#config/secrets.ts';
import type { CurrentNames } from '#config/sets/former-names.ts';
import type { Clock, ConvertFileTime, Decryption } from '#core/ports.ts';
import type { Vault } from '#core/vault.ts';
import type { LoadedConfig } from './config.ts';
import type { LedgerTable } from './ledger-table.ts';
import type { DatabaseAccess } from './logins/database-access.ts';
import { readConfigPublicKeys, readPublicKeys } from './signing-keys.ts';
import type { Invocation } from './system/invocation.ts';
import { openVault, openVaultAt } from './vaults.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** A line about running work. A warning is shown even if the user has turned progress off. */
export interface ProgressEvent {
  /** A `detail` is progress that a quick command does not print. */
  readonly type: 'progress' | 'detail' | 'warning';
  /** Can give advice, which it writes as a `Remedy` does. */
  readonly message: string;
  /** The message without what the command's result says too. */
  readonly brief?: string;
}

/** How the user named a vault and its keys. The config supplies what is absent. */
export interface VaultAccess {
  /** A path or URL. */
  readonly vault?: string;
  /** Each is a fingerprint, PEM text, or the path of a PEM file. */
  readonly publicKey?: readonly string[];
  /** If false, what the command learns about the backups is not recorded in the vault. */
  readonly record?: boolean;
}

/** What a printed command needs to reach the same vault and decrypt it. */
export interface CommandOptions extends VaultAccess {
  /** The file of the age identity, or a placeholder. Absent if nothing is encrypted. */
  readonly identity?: string;
}

/** What every use case gets from its caller. Enough for those that need neither a config nor a vault. */
export interface BaseContext {
  /** Who acts, such as the system's user. Records in the vault name them. */
  readonly actor: string;
  /** The CloudFormation stack that the config comes from. */
  readonly stack?: string | undefined;
  /** Nothing may be written to a vault, and nothing be recorded. */
  readonly isRehearsal?: boolean;
  /** Present only in the Lambda of the recovery workflow. */
  readonly invocation?: Invocation | undefined;
  readonly ledgers: LedgerTable;
  readonly clock: Clock;
  readonly convertFileTime?: ConvertFileTime | undefined;
  /** When it aborts, the use case stops its work cleanly and rejects. */
  readonly signal: AbortSignal;
  /** The environment for child processes, without the config's secrets. */
  readonly childEnv: Environment;
  readonly report: (event: ProgressEvent) => void;
  /** Makes a path of the request absolute. */
  readonly resolvePath: (path: string) => string;
  /** Writes a Ledgerhold command for a person to paste. `argv` is already quoted. */
  readonly formatCommand: (argv: readonly string[], options?: CommandOptions) => string;
  /** In a restore test: its key, which may be in no file. */
  readonly testKey?: Decryption | undefined;
  /** In a recovery: which databases in RDS its runner can read. */
  readonly databaseAccess?: DatabaseAccess;
  /** In a recovery from a copy: stands in for the first vault, whose missing objects it reads from that copy. */
  readonly filledView?: Vault | undefined;
  /** In the recovery of renamed nodes, whose config has the names of their backups. */
  readonly currentNames?: CurrentNames | undefined;
  /** While results are recorded: makes the first or the second vault report the files that are checked. */
  readonly watchVault?: (vault: Vault) => Vault;
}

/** The name under which a node is backed up and deployed now. */
export const getCurrentName = <Name extends string>(ctx: Pick<BaseContext, 'currentNames'>, name: Name): Name =>
  (ctx.currentNames?.get(name) ?? name) as Name;

/** For use cases that also work with only a vault and its public keys. */
export interface VaultContext extends BaseContext {
  readonly access: VaultAccess;
  /** Opens the vault at the first call. */
  readonly openVault: () => Promise<Vault>;
  /** Reads the trusted keys, as PEM or fingerprint. Empty without keys and config: then nothing can be verified. */
  readonly readTrustedKeys: () => Promise<string[]>;
  /** Undefined if there is no config. Throws `ConfigInvalid` if it is invalid. */
  readonly findConfig: () => LoadedConfig | undefined;
}

/** For use cases that need the config. */
export interface Context extends VaultContext, LoadedConfig {}

export function createContext(base: BaseContext, given: LoadedConfig, access: VaultAccess = {}): Context {
  const loaded = { ...given, convertFileTime: base.convertFileTime, filledView: base.filledView };
  const childEnv = omitSecretVariables(base.childEnv, loaded.config);
  const { config } = loaded;
  if (config.rehearsal !== true) return { ...createVaultContext(base, access, () => loaded), ...loaded, childEnv };
  const readOnly = { ...loaded, config: { ...config, vault: { ...config.vault, readOnly: true } } };
  const reader = createVaultContext(base, { ...access, record: false }, () => readOnly);
  return { ...reader, ...readOnly, childEnv, isRehearsal: true };
}

/** Returns the context with its config, or undefined if there is only a vault. Throws `ConfigInvalid`. */
export function findConfiguredContext(ctx: VaultContext): Context | undefined {
  const found = ctx.findConfig();
  return found && { ...createContext(ctx, found, ctx.access), openVault: ctx.openVault };
}

/** Without `access.vault`, `findConfig` must return a config. */
export function createVaultContext(
  base: BaseContext,
  access: VaultAccess,
  findConfig: VaultContext['findConfig'],
): VaultContext {
  let vault: Promise<Vault> | undefined;
  const openNamedOrConfiguredVault = async (): Promise<Vault> => {
    if (access.vault !== undefined) return openVaultAt({ ...base, findConfig }, access.vault);
    const loaded = findConfig();
    if (loaded === undefined) throw new Error('a context needs a vault or a config');
    return openVault(loaded.config.vault, { ...loaded, report: base.report });
  };
  const readTrustedKeys = async (): Promise<string[]> => {
    const { publicKey } = access;
    if (publicKey !== undefined) return readPublicKeys(publicKey, base.resolvePath);
    const loaded = findConfig();
    return loaded === undefined ? [] : readConfigPublicKeys(loaded);
  };
  const open = () => (vault ??= openNamedOrConfiguredVault().then((opened) => base.watchVault?.(opened) ?? opened));
  return { ...base, access, findConfig, readTrustedKeys, openVault: open };
}
