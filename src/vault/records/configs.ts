import * as z from 'zod';
import { toCanonicalBytes } from '#core/canonical.ts';
import { Instant, NetworkName, NodeName, Sha256 } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import { Encoding } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import { createViolation, type Finding } from '#core/verify/proof.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { toColdFindings } from '../access/cold.ts';
import { listKeys } from '../access/listing.ts';
import { CONFIGS_PREFIX, getConfigKey, parseConfigNumber } from '../layout/layout.ts';
import { putSigned, readDocument } from '../logs/documents.ts';
import { checkTrustedSignature, resolveTrustedKeys, storeSignerPublicKey, type Trust } from '../logs/trust.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';

const ConfigContent = z.object({
  /** YAML, without what can hold a secret. */
  text: z.string(),
  /** The paths of the values that were removed or masked, such as `notify.slack`. */
  omitted: z.array(z.string()),
  /** The YAML with those values. Absent if there are none, or if nothing is encrypted. */
  encrypted: z
    .object({
      encoding: Encoding,
      data: z.base64(),
      /** A keyed digest of the YAML. The writer cannot decrypt, and sees by this whether the config has changed. */
      mac: z.string(),
    })
    .optional(),
});
export type ConfigContent = z.infer<typeof ConfigContent>;

/** One version of a config. Several configs may share a vault; their nodes tell them apart. */
const StoredConfig = z.object({
  format: z.literal('ledgerhold/config/1'),
  network: NetworkName,
  n: z.int().positive(),
  storedAt: Instant,
  nodes: z.array(NodeName),
  ...ConfigContent.shape,
  /** The whole config, as 0.11.0 and 0.12.0 stored one with `dumpFrom`. The members above then lack that key. */
  extended: ConfigContent.optional(),
  /** Its writer also stores the genesis of each chain that names one. */
  storesGenesis: z.literal(true).optional(),
  signer: Sha256,
});
/** As readers get it: with the content of `extended`, if the document has that. */
export type StoredConfig = Omit<z.infer<typeof StoredConfig>, 'extended'>;

/** Stores a config, unless it equals the newest one for any of its nodes. Resolves to false if it does. */
export async function storeConfig(
  vault: Vault,
  signer: Signer,
  config: Omit<StoredConfig, 'format' | 'n' | 'storesGenesis' | 'signer'>,
): Promise<boolean> {
  const keys = await listConfigKeysNewestFirst(vault);
  const trust = await resolveTrustedKeys(vault, [await signer.publicKeyPem()]);
  for (const key of keys) {
    const stored = await readTrustedConfig(vault, key, trust, []);
    if (stored === undefined || !shareNode(stored, config)) continue;
    if (stored.storesGenesis && stored.text === config.text && stored.encrypted?.mac === config.encrypted?.mac)
      return false;
    break;
  }
  const n = (parseConfigNumber(keys[0] ?? '') ?? 0) + 1;
  const value = {
    format: 'ledgerhold/config/1',
    n,
    ...config,
    storesGenesis: true,
    signer: await storeSignerPublicKey(vault, signer),
  };
  await putSigned(vault, signer, getConfigKey(n, sha256(toCanonicalBytes(value))), value);
  return true;
}

export interface StoredConfigs {
  /** The verified configs of which no node has a newer one, newest first. */
  readonly current: readonly StoredConfig[];
  /** All verified versions, newest first. */
  readonly verified: readonly StoredConfig[];
  /** What is wrong with the versions that are not verified. */
  readonly findings: readonly Finding[];
}

/** Reads and verifies all stored configs. A config can name commands, so only those with a trusted signature are returned. */
export async function readStoredConfigs(vault: Vault, trust: Trust): Promise<StoredConfigs> {
  const findings: Finding[] = [];
  const verified: StoredConfig[] = [];
  for (const key of await listConfigKeysNewestFirst(vault)) {
    const stored = await readTrustedConfig(vault, key, trust, findings);
    if (stored !== undefined) verified.push(stored);
  }
  const current = verified.filter((each, at) => !verified.slice(0, at).some((newer) => shareNode(newer, each)));
  return { current, verified, findings };
}

export const shareNode = (a: Pick<StoredConfig, 'nodes'>, b: Pick<StoredConfig, 'nodes'>): boolean =>
  a.nodes.some((node) => b.nodes.includes(node));

async function listConfigKeysNewestFirst(vault: Vault): Promise<string[]> {
  const keys = await listKeys(vault, CONFIGS_PREFIX);
  return keys.filter((key) => parseConfigNumber(key) !== undefined).reverse();
}

async function readTrustedConfig(
  vault: Vault,
  key: string,
  trust: Trust,
  findings: Finding[],
): Promise<StoredConfig | undefined> {
  const found = await readOrAddFinding(findings, key, () => readDocument(vault, key, StoredConfig));
  if (found === undefined) return undefined;
  const { extended, ...value } = found.value;
  if (key !== getConfigKey(value.n, found.sha256)) {
    findings.push(createViolation('LINK_FOREIGN', key, `${key} does not match its name: changed, moved or replayed`));
    return undefined;
  }
  const checked = await checkTrustedSignature(vault, trust, found, value.signer).catch(toColdFindings);
  if (Array.isArray(checked)) return void findings.push(...checked);
  if (checked === 'good') return { ...value, ...extended };
  if (checked !== 'untrusted' || trust.size > 0)
    findings.push(
      createViolation('SIGNATURE_WRONG', key, `${key} has no valid signature by a trusted key (${checked})`),
    );
  return undefined;
}
