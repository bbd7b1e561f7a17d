import type * as z from 'zod';
import { StoredSettings } from '../../core/chain/settings.ts';
import { type Finding, violation } from '../../core/proof.ts';
import { RestoreEntry } from '../../core/restore/restore-log.ts';
import { Takeover } from '../../core/restore/takeover.ts';
import { Hold } from '../../core/sets/hold.ts';
import type { Vault } from '../../core/vault.ts';
import { type Document, readDocument } from '../documents.ts';
import { holdKey, restoreKey, settingsKey, takeoverKey } from '../layout.ts';
import { numbersToProve } from '../numbered.ts';
import { orFinding } from '../prove-links.ts';
import { sideBySide } from '../side-by-side.ts';

/** A version of something that a node has. */
interface Version {
  readonly node: string;
  readonly n: number;
  readonly network?: string;
  readonly previous?: string | null;
}

interface Kind {
  readonly folder: string;
  readonly schema: z.ZodType<Version>;
  readonly keyOf: (node: string, n: number) => string;
}

const KINDS: readonly Kind[] = [
  { folder: 'holds/', schema: Hold, keyOf: holdKey },
  { folder: 'settings/', schema: StoredSettings, keyOf: settingsKey },
  // Signed too: `proveRestores`.
  { folder: 'restores/', schema: RestoreEntry, keyOf: restoreKey },
  { folder: 'takeovers/', schema: Takeover, keyOf: takeoverKey },
];

/**
 * Proves that holds, takeovers, restores and the settings of chains can be read, are where they belong, and are numbered
 * without a gap. Most are not signed, but retention, restores and runs stop at one that is damaged.
 */
export async function proveUnsigned(vault: Vault, network: string | undefined): Promise<Finding[]> {
  const found = await Promise.all(KINDS.map((kind) => proveKind(vault, network, kind)));
  return found.flat();
}

async function proveKind(vault: Vault, network: string | undefined, kind: Kind): Promise<Finding[]> {
  const nodes = new Set<string>();
  for await (const { key } of vault.list(kind.folder)) nodes.add(key.split('/')[1] ?? '');
  const found = await sideBySide(nodes, (node) => proveVersions(vault, network, kind, node));
  return found.flat();
}

async function proveVersions(
  vault: Vault,
  network: string | undefined,
  { folder, schema, keyOf }: Kind,
  node: string,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  const numbers = await numbersToProve(vault, `${folder}${node}/`);
  const read = await sideBySide(numbers, async (n) => {
    const [own, key]: [Finding[], string] = [[], keyOf(node, n)];
    return { n, key, own, document: await orFinding(own, key, () => readDocument(vault, key, schema)) };
  });
  let before: Document<Version> | undefined;
  for (const { n, key, own, document } of read) {
    findings.push(...own);
    if (document === undefined && own.length === 0) {
      findings.push(violation('LINK_MISSING', key, `${key} is missing, but newer versions exist`));
    }
    if (document !== undefined) findings.push(...provePlace(document, { node, n, network }, before));
    before = document;
  }
  return findings;
}

function provePlace(
  { key, value }: Document<Version>,
  place: { readonly node: string; readonly n: number; readonly network: string | undefined },
  before: Document<Version> | undefined,
): Finding[] {
  const isOfNetwork = value.network === undefined || (place.network ?? value.network) === value.network;
  if (value.node !== place.node || value.n !== place.n || !isOfNetwork) {
    return [violation('LINK_FOREIGN', key, `${key} holds version ${value.n} of ${value.node}: moved or replayed`)];
  }
  const cited = place.n === 1 ? null : before?.sha256;
  if (value.previous === undefined || cited === undefined || value.previous === cited) return [];
  return [violation('LINK_BROKEN', key, `${key} does not cite the version before it`)];
}
