import { listChainCompanionNodes } from '#config/chain/payloads.ts';
import type { AnyNode } from '#config/nodes.ts';
import type { HealthFinding } from '#core/checks/findings.ts';
import type { CopyDrillRecord } from '#core/sets/drill.ts';
import type { Vault } from '#core/vault.ts';
import type { Document } from '#vault/logs/documents.ts';
import { checkTrustedSignature, type Trust } from '#vault/logs/trust.ts';
import type { Context, VaultContext } from '../shared/context.ts';
import type { NodeActivityJson, SignatureJson } from './contract.ts';

/** What the views of a vault are read with. */
export interface VaultReader {
  readonly ctx: VaultContext;
  /** Undefined with `--vault`: a config in the working directory may describe another vault. */
  readonly configured: Context | undefined;
  readonly vault: Vault;
  readonly trust: Trust;
  readonly nodes: readonly NodeActivityJson[];
  /** The missing and cut files that the checks see. Makes no request unless the Overview has shown some. */
  readonly listSeenDamage: () => Promise<readonly HealthFinding[]>;
  /** After a node has gone back: the backup from before that the Overview names. */
  readonly findKeptBackup: (node: string) => Promise<string | undefined>;
  /** As `listFailedTests`, but read only once for each state of the vault. */
  readonly listFailedTests: (node: string, from: number) => Promise<readonly CopyDrillRecord[]>;
}

export const listConfiguredNodes = (configured: Context | undefined): AnyNode[] =>
  configured === undefined ? [] : [...configured.config.nodes, ...listChainCompanionNodes(configured.config)];

/** Formats a command that reads the same vault with the same keys. */
export const formatVaultCommand = ({ ctx }: VaultReader, ...argv: readonly string[]): string =>
  ctx.formatCommand(argv, ctx.access);

export const checkSignature = async (
  { vault, trust }: VaultReader,
  document: Document<{ readonly signer: string }>,
): Promise<SignatureJson> =>
  trust.size === 0 ? null : checkTrustedSignature(vault, trust, document, document.value.signer);

/** Up to `count` numbers from `first` down to 1. */
export const countDown = (first: number, count: number): number[] =>
  Array.from({ length: Math.min(first, count) }, (_, n) => first - n);
