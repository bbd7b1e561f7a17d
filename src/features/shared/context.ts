import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Shell } from '../../cli/shell.ts';
import { ConfigMissing } from '../../config/missing.ts';
import type { AnyNode } from '../../config/nodes.ts';
import { parseConfig } from '../../config/parse.ts';
import { payloadNodeOf, payloadNodes } from '../../config/payloads.ts';
import type { Config } from '../../config/schema.ts';
import type { SecretSources } from '../../config/secrets.ts';
import { decodeText } from '../../core/decode-text.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { suggestion } from '../../core/nearest.ts';
import type { Encryption, Signer } from '../../core/ports.ts';
import { ageEncryption } from '../../io/age.ts';
import { noEncryption } from '../../io/no-encryption.ts';
import { readTextFile } from '../../io/text-file.ts';
import { keyFileSigner } from '../../local/key-file-signer.ts';
import { pathFrom } from './paths.ts';

/** A valid config. Nothing in it was called or resolved yet. */
export interface Loaded {
  readonly file: string;
  readonly text: string;
  readonly config: Config;
  /** Makes a path of the config absolute. Relative paths start at the config's folder. */
  readonly path: (path: string) => string;
  readonly secrets: SecretSources;
}

export class UnknownNode extends LedgerholdError {
  override readonly name = 'UnknownNode';
  readonly kind = 'usage';
}

/** The config needs something that this version, or this verb, does not support. */
export class NotSupportedYet extends LedgerholdError {
  override readonly name = 'NotSupportedYet';
  readonly kind = 'usage';
}

/** Rejects with `ConfigMissing` or `ConfigInvalid`. */
export async function loadConfig(
  { flags, cwd, env }: Pick<Shell, 'flags' | 'cwd' | 'env'>,
  parse: (file: string, text: string) => Config = parseConfig,
): Promise<Loaded> {
  const file = pathFrom(cwd, flags.config);
  const bytes = await readFile(file).catch((cause: unknown) => {
    const remedy = 'Write one with `ledgerhold init`, or name it with --config FILE.';
    throw new ConfigMissing(`the configuration ${file} cannot be read`, remedy, { cause });
  });
  const text = decodeText(bytes);
  const path = (relative: string) => pathFrom(dirname(file), relative);
  const secrets: SecretSources = {
    env,
    readFile: (name) => readTextFile(path(name)),
    // Loads the AWS SDK only if it is needed.
    secretsManager: async (id) => (await import('../../aws/read-secret.ts')).readSecretValue(id),
  };
  return { file: flags.config, text, config: parse(flags.config, text), path, secrets };
}

/** Like `loadConfig`, but undefined if there is no config. */
export const loadedIfThere = (shell: Pick<Shell, 'flags' | 'cwd' | 'env'>): Promise<Loaded | undefined> =>
  loadConfig(shell).catch((error: unknown) => {
    if (error instanceof ConfigMissing) return undefined;
    throw error;
  });

/** The named node, or the only one. Throws `UnknownNode`. */
export function nodeNamed({ nodes }: Config, name: string | undefined): AnyNode {
  const all = [...nodes, ...payloadNodes({ nodes })];
  const names = all.map((node) => node.name);
  const [first, second] = nodes;
  if (name === undefined && first !== undefined && second === undefined) return first;
  const node = all.find((each) => each.name === name);
  if (node !== undefined) return node;
  if (name !== undefined) throw new UnknownNode(`the config has no node ${name}`, suggestion(name, names));
  throw new UnknownNode(`the config has ${nodes.length} nodes`, `Name one with --node: ${names.join(', ')}.`);
}

/** The nodes for `--node`: the named one, or all enabled ones. A chain includes its payloads. */
export function nodesMeant(config: Config, name: string | undefined): AnyNode[] {
  const meant = name === undefined ? config.nodes.filter(({ enabled }) => enabled) : [nodeNamed(config, name)];
  return meant.flatMap((node) => [node, payloadNodeOf(node) ?? []].flat());
}

/** Encrypts to the recipients of the config. It cannot decrypt. */
export async function openEncryption({ config: { encryption } }: Loaded): Promise<Encryption> {
  if (encryption === 'none') return noEncryption;
  if (encryption.recipients !== undefined) return ageEncryption(encryption.recipients);
  const { openKmsEnvelope } = await import('../../aws/open.ts');
  return openKmsEnvelope(encryption.kms);
}

export async function openSigner({ config: { signing }, path }: Loaded): Promise<Signer> {
  if (signing.keyFile !== undefined) return keyFileSigner(path(signing.keyFile));
  const { openKmsSigner } = await import('../../aws/open.ts');
  return openKmsSigner(signing.kms);
}
