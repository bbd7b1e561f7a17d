import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { getChainCompanionNode, listChainCompanionNodes } from '#config/chain/payloads.ts';
import { ConfigMissing } from '#config/missing.ts';
import type { AnyNode } from '#config/nodes.ts';
import { parseConfig } from '#config/parse.ts';
import { assertNoPlaceholders } from '#config/placeholders.ts';
import type { Config } from '#config/schema.ts';
import type { SecretSources } from '#config/secrets.ts';
import { omitArchives } from '#config/sets/archives.ts';
import type { RetentionSettings } from '#core/decision/settings.ts';
import { defineError, getErrorCode } from '#core/errors.ts';
import { MAX_CONFIG_BYTES } from '#core/parsing/input-limits.ts';
import type { ConvertFileTime, Encryption, Signer } from '#core/ports.ts';
import type { ConfigState } from '#core/retention/config-change.ts';
import type { Vault } from '#core/vault.ts';
import { noEncryption } from '#io/crypto/no-encryption.ts';
import type { TokenCache } from '#io/http/token-cache.ts';
import { FileTooLarge } from '#io/system/file-errors.ts';
import { readTextFile } from '#io/system/text-file.ts';
import { createKeyFileSigner } from '#local/keys/key-file-signer.ts';
import { resolveUserPath } from './system/paths.ts';

/** A valid config. Loading it contacts nothing and reads no secret. */
export interface LoadedConfig {
  /** The path as the user gave it. */
  readonly configFile: string;
  readonly configText: string;
  readonly config: Config;
  /** Makes a path of the config absolute. Relative paths start at its folder, or with a stack at the working one. */
  readonly path: (path: string) => string;
  readonly secrets: SecretSources;
  /** For the config's folder vaults. `createContext` sets it. */
  readonly convertFileTime?: ConvertFileTime | undefined;
  /** See `BaseContext`. `createContext` sets it. */
  readonly filledView?: Vault | undefined;
  /** The OAuth tokens of a scheduler. Other commands share theirs only through the state folder. */
  readonly tokens?: TokenCache | undefined;
  /** Absent if the config is in no file. */
  readonly source?: ConfigSource | undefined;
  /** Present in a `serve` that keeps running. */
  readonly follower?: ConfigFollower | undefined;
}

/** Loads the same file again. */
export interface ConfigSource {
  readText(): Promise<string>;
  /** Throws `ConfigInvalid`. */
  parse(text: string): LoadedConfig;
}

/** What a running `serve` knows about the edits of its config. */
export interface ConfigFollower {
  getState(): ConfigState;
  /** The settings of earlier configs that still keep a node's backups in a vault. */
  listReplaced(node: string, role: RetentionSettings['role']): readonly ReplacedSettings[];
}

export interface ReplacedSettings {
  readonly settings: RetentionSettings;
  /** Reports the number of backups that only these settings keep. */
  announce(change: string, backups: number): void;
}

/** How a message names the config. The file of a stack's config is a fetched copy, which nobody should edit. */
export const describeConfig = ({ configFile, stack }: { configFile: string; stack?: string | undefined }): string =>
  stack === undefined ? configFile : `the config of stack ${stack}`;

export const UnknownNode = defineError('UnknownNode', 'usage');

/** The config needs something that this version, or this command, does not support. */
export const NotSupportedYet = defineError('NotSupportedYet', 'usage');

/** Reads and validates a config file. Secrets are later read from `env`. Rejects with `ConfigMissing` or `ConfigInvalid`. */
export async function loadConfig(
  configFile: string,
  { cwd, env }: { readonly cwd: string; readonly env: SecretSources['env'] },
  parse: (file: string, text: string) => Config = parseConfig,
  { isBeforeDeploy = false, stack }: { readonly isBeforeDeploy?: boolean; readonly stack?: string | undefined } = {},
): Promise<LoadedConfig> {
  const file = resolveUserPath(cwd, configFile);
  const first = await readConfigText(file);
  const name = describeConfig({ configFile, stack });
  // The file of a stack's config is in our state folder, where the user has no scripts or certificates.
  const folder = stack === undefined ? dirname(file) : cwd;
  const resolveFromConfigFolder = (relative: string) => resolveUserPath(folder, relative);
  const secrets: SecretSources = {
    env,
    readFile: (path) => readTextFile(resolveFromConfigFolder(path)),
    // Loads the AWS SDK only if it is needed.
    secretsManager: async (id) => (await import('#aws/secrets/read-secret.ts')).readSecretValue(id),
  };

  const source: ConfigSource = {
    readText: async () => ((await isStream(file)) ? first : readConfigText(file)),
    parse: (text) => {
      assertNoPlaceholders(name, text, { isBeforeDeploy });
      return {
        configFile,
        configText: text,
        config: parse(name, text),
        path: resolveFromConfigFolder,
        secrets,
        source,
      };
    },
  };
  return source.parse(first);
}

/** A pipe, as in `--config <(…)`, can be read only once. */
const isStream = (file: string): Promise<boolean> =>
  stat(file).then(
    (stats) => !stats.isFile() && !stats.isDirectory(),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- reading the file reports it
    () => false,
  );

function readConfigText(file: string): Promise<string> {
  return readTextFile(file, MAX_CONFIG_BYTES).catch((cause: unknown) => {
    if (cause instanceof FileTooLarge) throw cause;
    const remedy =
      'Name it with --config FILE, or write one with `ledgerhold init`. To recover a lost config from your backups, run `ledgerhold init --vault URL --public-key public-key.pem`.';
    if (getErrorCode(cause) === 'ENOENT') throw new ConfigMissing(`there is no config file ${file}`, remedy);
    throw new ConfigMissing(`the config file ${file} cannot be read`, remedy, { cause });
  });
}

/** The named node, or the only one. Throws `UnknownNode`. */
export function requireNamedOrOnlyNode({ nodes }: Config, name: string | undefined): AnyNode {
  const all = [...nodes, ...listChainCompanionNodes({ nodes })];
  const names = all.map((node) => node.name);
  const [first, second] = omitArchives(nodes);
  if (name === undefined && first !== undefined && second === undefined) return first;
  const node = all.find((each) => each.name === name);
  if (node !== undefined) return node;
  // The most similar name is no advice: that of a renamed or retired node differs by a digit from another live node's.
  if (name !== undefined)
    throw new UnknownNode(`the config has no node ${name}`, `Check the name. The config has ${names.join(', ')}.`);
  throw new UnknownNode(`the config has ${nodes.length} nodes`, `Name one with --node: ${names.join(', ')}.`);
}

/** The nodes for `--node`: the named one, or all enabled ones. A chain includes its payloads. */
export function selectNamedOrEnabledNodes(config: Config, name: string | undefined): AnyNode[] {
  const selected =
    name === undefined ? config.nodes.filter(({ enabled }) => enabled) : [requireNamedOrOnlyNode(config, name)];
  return selected.flatMap((node) => [node, getChainCompanionNode(node) ?? []].flat());
}

/** Opens the encryption for the config's age recipients or KMS key. The result cannot decrypt. */
export async function openEncryption(
  { config: { encryption, aws } }: LoadedConfig,
  testRecipient?: string,
): Promise<Encryption> {
  if (encryption === 'none') return noEncryption;
  const { recipients } = encryption;
  if (recipients !== undefined) {
    const all = [...recipients, ...(testRecipient === undefined ? [] : [testRecipient])];
    if (aws?.encryptionKey !== undefined) {
      const { openDeployedEncryption } = await import('#aws/open.ts');
      return { ...(await openDeployedEncryption(aws.encryptionKey, all)), recipients };
    }

    // Imported here, because loading the age library takes a tenth of a second.
    const { createAgeEncryption } = await import('#io/crypto/age.ts');
    return { ...createAgeEncryption(all), recipients };
  }
  const { openKmsEncryption } = await import('#aws/open.ts');
  return openKmsEncryption(encryption.kms);
}

export async function openSigner({
  config: { signing },
  path,
}: Pick<LoadedConfig, 'path'> & { readonly config: Pick<Config, 'signing'> }): Promise<Signer> {
  if (signing.keyFile !== undefined) return createKeyFileSigner(path(signing.keyFile));
  const { openKmsSigner } = await import('#aws/open.ts');
  return openKmsSigner(signing.kms);
}
